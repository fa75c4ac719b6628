import { eventually } from "@ringtide/testkit/testing";
import { expect, onTestFinished } from "vitest";
import { caughtUp, NO_TIMEOUTS } from "../../support/cluster.ts";
import type { LocalCluster } from "../../support/local-cluster.ts";
import { Writer } from "../../support/writers.ts";

type Cluster = Pick<LocalCluster, "addresses" | "connect">;

const WRITERS = 3;
const ROWS_PER_TABLET = 5;

/** Clients that write to a storage group continuously, and record which rows were acknowledged. */
export class Load {
  readonly #cluster: Cluster;
  readonly #writers: readonly Writer[];

  private constructor(cluster: Cluster, writers: readonly Writer[]) {
    this.#cluster = cluster;
    this.#writers = writers;
  }

  static async start(cluster: Cluster, storageGroup: string): Promise<Load> {
    const writers = Array.from(
      { length: WRITERS },
      (_, i) => new Writer(`${storageGroup}.d${i}`, cluster.addresses, ROWS_PER_TABLET, NO_TIMEOUTS),
    );
    const load = new Load(cluster, writers);
    onTestFinished(() => load.#stop());
    for (const writer of writers) await writer.start();
    await load.progresses();
    return load;
  }

  /** Waits until each writer has an acknowledgment for a tablet that it sent after this call. */
  progresses(): Promise<void> {
    const sinceMs = performance.now();
    return eventually("every writer makes progress", () =>
      this.#writers.every(({ acknowledgedSentMs }) => acknowledgedSentMs > sinceMs),
    );
  }

  /** Stops the writers, and checks that every node has each acknowledged row once, and no other row. */
  async stopAndVerify(): Promise<void> {
    await this.progresses();
    await this.#stop();
    await caughtUp(this.#cluster.addresses);
    for (const address of this.#cluster.addresses) {
      const node = await this.#cluster.connect({ addresses: [address] });
      for (const { device, acknowledged } of this.#writers) {
        const select = (item: string) => node.rows(`SELECT ${item} FROM ${device}`, { consistency: "weak" });
        expect(await select("v"), `${device} at ${address}`).toEqual([...acknowledged]);
        expect(await select("count(v)"), `${device} at ${address}`).toEqual([[BigInt(acknowledged.size)]]);
      }
    }
  }

  async #stop(): Promise<void> {
    await Promise.all(this.#writers.map((writer) => writer.stop()));
  }
}
