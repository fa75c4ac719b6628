import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { amount, eventually } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { Script } from "../../support/scripts.ts";
import { HOSTS, type Hosts, rowsOfHosts } from "./hosts.ts";

const OWN = "root.partner";
/** Clusters that sync to each other need separate paths. */
const TARGET = "root.far";
/** Each period triggers a flush, which takes CPU time from the other tests. */
const PERIOD_SECONDS = amount(3, 2);

/**
 * A cluster of the current version that syncs continuously, in both directions, with a cluster that is being upgraded.
 */
export class SyncPartner {
  readonly #state: LocalClusterState;
  readonly #node: NodeProcess;
  readonly #senders: readonly Script[];

  private constructor(state: LocalClusterState, node: NodeProcess, theirs: readonly string[]) {
    this.#state = state;
    this.#node = node;
    const { dataDirectory = "", sync = "" } = state.nodes[0] ?? {};
    const send = (from: string, to: string, paths: readonly string[]) =>
      new Script("start-sync-client.sh", [
        ...["--home", state.directory, "--data_dirs", from, "--sync_storage_groups", paths.join()],
        ...["--server_ip", "127.0.0.1", "--server_port", String(addressOf(to).port), "--target_path", TARGET],
        ...["--sync_period_in_second", String(PERIOD_SECONDS)],
      ]);
    this.#senders = [send(dataDirectory, node.sync, [OWN]), send(node.dataDirectory, sync, theirs)];
  }

  /** `theirs` lists the storage groups that `node` sends. */
  static async start(node: NodeProcess, theirs: readonly string[]): Promise<SyncPartner> {
    const state = await startTestCluster({ nodes: 1, flags: { cluster_name: "partner" } });
    const session = await connect({ addresses: [state.nodes[0]?.rpc ?? ""] });
    await session.execute(`INSERT INTO ${OWN}.d(time, s) VALUES (1, 1.5), (2, 2.5)`);
    await session.close();
    return new SyncPartner(state, node, theirs);
  }

  /** Waits until each cluster has the other's rows as of this call. The sync clients are not restarted. */
  async hasAll(devices: readonly string[]): Promise<void> {
    const here = this.#state.nodes[0]?.rpc ?? "";
    await this.#arrives(here, this.#node.rpc, `${OWN}.d`);
    for (const device of devices) await this.#arrives(this.#node.rpc, here, device);
  }

  /** Waits until this cluster has each row that the hosts have written so far. */
  async hasHosts(hosts: Hosts): Promise<void> {
    const { rounds } = hosts;
    const synced = () => rowsOfHosts(this.#state.nodes[0]?.rpc ?? "", HOSTS.replace("root", TARGET));
    await this.#until("the hosts' rows have arrived", async () => hosts.areAllIn(await synced(), rounds));
    hosts.expectAll(await synced(), rounds);
  }

  async #arrives(from: string, to: string, device: string): Promise<void> {
    const expected = await rowsAt(from, device);
    expect(expected).not.toEqual([]);
    const arrived = async () =>
      (await rowsAt(to, device.replace("root", TARGET)).catch(() => [])).slice(0, expected.length);
    await this.#until(`${device} has arrived`, async () => (await arrived()).length === expected.length);
    expect(await arrived()).toEqual(expected);
  }

  async #until(what: string, holds: () => Promise<boolean>): Promise<void> {
    await eventually(what, holds).catch((error: Error) => {
      expect.fail([error.message, ...this.#senders.map(({ err }) => err)].join("\n"));
    });
  }

  async end(): Promise<void> {
    for (const sender of this.#senders) await sender.end();
    await endTestCluster(this.#state);
  }
}

async function rowsAt(address: string, device: string) {
  const session = await connect({ addresses: [address] });
  try {
    const rows = await (await session.execute(`SELECT * FROM ${device}`)).toArray();
    return rows.map(({ time, values }) => [time, ...values]);
  } finally {
    await session.close();
  }
}
