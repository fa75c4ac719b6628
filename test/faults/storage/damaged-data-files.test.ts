import { existsSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  caughtUp,
  endTestCluster,
  filesEverywhere,
  ledAtHome,
  rpcAddresses,
  startTestCluster,
} from "../../support/cluster.ts";
import { dataFilesIn, flip, partsOf } from "../../support/damage.ts";
import { Writer } from "../../support/writers.ts";

const DEVICES = 8;
const ROWS = 30_000;
const REPAIR_LIMIT_MS = 90_000;

let state: LocalClusterState;
beforeAll(async () => {
  state = await startTestCluster({ flags: { compaction_files: "1000" } });
  await ledAtHome(rpcAddresses(state));
});
afterAll(() => endTestCluster(state));

/** Values that do not compress. */
const valueAt = (device: number, time: number) => Math.sin(time * (device + 1)) * 1e6;

/** Writes the rows that the readers check, so that each group has two data files. */
async function writeBase(session: Session): Promise<void> {
  for (const half of [0, 1]) {
    for (let device = 0; device < DEVICES; device++) {
      const times = Array.from({ length: ROWS / 2 }, (_, i) => half * (ROWS / 2) + i);
      const values = times.map((time) => valueAt(device, time));
      const columns = [{ name: "v", type: "DOUBLE" as const, values }];
      await session.insert(tabletFromArrays({ device: `root.base.d${device}`, times, columns }));
    }
    await session.execute("FLUSH");
  }
}

/** Reads whole devices in a loop, and checks every value. */
class Reader {
  readonly failures: string[] = [];
  queries = 0;
  #running = true;
  #done: Promise<void> | undefined;

  start(addresses: readonly string[], first: number): void {
    this.#done = this.#run(addresses, first);
  }

  async #run(addresses: readonly string[], first: number): Promise<void> {
    const session = await connect({ addresses });
    for (let i = first; this.#running; i++) {
      const consistency = (["strong", "mid", "weak"] as const)[i % 3] ?? "strong";
      try {
        await this.#read(session, i % DEVICES, consistency);
        this.queries++;
      } catch (error) {
        const { code, message, spec } = asRingtideError(error);
        // Retryable errors are expected when a node is killed.
        if (!spec.retryable) this.failures.push(`${consistency}: ${code}: ${message}`);
      }
    }
    await session.close();
  }

  async #read(session: Session, device: number, consistency: "strong" | "mid" | "weak"): Promise<void> {
    const result = await session.execute(`SELECT v FROM root.base.d${device}`, { consistency });
    let time = 0;
    for await (const { values } of result) {
      if (values[0] !== valueAt(device, time)) this.failures.push(`d${device} at ${time} is ${String(values[0])}`);
      time++;
    }
    if (time !== ROWS) this.failures.push(`d${device} has ${time} rows`);
  }

  async stop(): Promise<void> {
    this.#running = false;
    await this.#done;
  }
}

const filesOf = (node: number) => dataFilesIn(state.nodes[node - 1]?.dataDirectory ?? "");

/** Makes each node read all rows from its own disk, because the `Reader`s may all use the same node. */
async function readEverywhere(): Promise<void> {
  for (const address of rpcAddresses(state)) {
    const session = await connect({ addresses: [address] });
    await session.execute("CLEAR CACHE");
    for (let device = 0; device < DEVICES; device++) {
      const result = await session.execute(`SELECT v FROM root.base.d${device}`, { consistency: "weak" });
      let rows = 0;
      for await (const _ of result) rows++;
      expect(rows).toBe(ROWS);
    }
    await session.close();
  }
}

const pathAt = (node: number, name: string) => join(state.nodes[node - 1]?.dataDirectory ?? "", "groups", name);

it("repairs every kind of damage to data files, without a failed query, a failed write or a lost row", async () => {
  const addresses = rpcAddresses(state);
  const session = await connect({ addresses });
  await writeBase(session);
  await filesEverywhere(addresses);
  const sound = new Map(filesOf(1).map((name) => [name, readFileSync(pathAt(1, name))]));
  expect(sound.size).toBe(6);
  const [a, b, c, d, e, f] = [...sound.keys()] as [string, string, string, string, string, string];
  const soundOf = (name: string) => sound.get(name) as Buffer;
  const areWhole = async () => {
    // A file that was removed is missing until it is repaired.
    const has = (path: string, bytes: Buffer) => existsSync(path) && readFileSync(path).equals(bytes);
    const isWhole = () =>
      [...sound].every(([name, bytes]) => [1, 2, 3].every((node) => has(pathAt(node, name), bytes)));
    if (!isWhole()) await readEverywhere();
    return isWhole();
  };
  const writers = [1, 2].map((i) => new Writer(`root.load.w${i}`, addresses));
  for (const writer of writers) await writer.start();
  const readers = addresses.map(() => new Reader());
  for (const [i, reader] of readers.entries())
    reader.start([...addresses.slice(i), ...addresses.slice(0, i)], i * DEVICES);

  // First damage files while the nodes are running. Each node leads one group.
  for (const node of [1, 2, 3]) {
    for (const name of [a, b, c]) flip(pathAt(node, name), Math.floor(partsOf(soundOf(name)).index * 0.3 * node));
    if (node < 3) await eventually(`blocks of node ${node} are whole again`, areWhole, { limitMs: REPAIR_LIMIT_MS });
  }
  flip(pathAt(1, d), partsOf(soundOf(d)).index + 20);
  await eventually("blocks and an index are whole again", areWhole, { limitMs: REPAIR_LIMIT_MS });

  await killNode(state.directory, 2);
  flip(pathAt(2, a), partsOf(soundOf(a)).trailer + 5);
  flip(pathAt(2, b), partsOf(soundOf(b)).directory + 9);
  rmSync(pathAt(2, c));
  truncateSync(pathAt(2, d), 100_000);
  writeFileSync(pathAt(2, e), soundOf(f));
  state = await restartNode(state.directory, 2);
  await eventually("all files of the restarted node are whole", areWhole, { limitMs: REPAIR_LIMIT_MS });

  for (const node of [1, 2, 3]) flip(pathAt(node, a), Math.floor(partsOf(soundOf(a)).index * 0.3 * node));
  await eventually("a file that was damaged on all nodes is whole", areWhole, { limitMs: REPAIR_LIMIT_MS });

  for (const reader of readers) await reader.stop();
  for (const writer of writers) await writer.stop();
  expect(readers.flatMap(({ failures }) => failures)).toEqual([]);
  console.log(`${readers.reduce((sum, { queries }) => sum + queries, 0)} queries answered`);
  await caughtUp(addresses);
  for (const { device, acknowledged } of writers) {
    const found = new Map<number, unknown>();
    for await (const { time, values } of await session.execute(`SELECT v FROM ${device}`))
      found.set(Number(time), values[0]);
    for (const [time, value] of acknowledged) expect(found.get(time), `${device} at ${time}`).toBe(value);
  }
  await session.close();
});
