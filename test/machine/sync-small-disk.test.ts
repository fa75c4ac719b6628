import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { type CopyReport, connect, operate, type Session, type SyncReport, tabletFromArrays } from "@ringtide/client";
import { eventually, isFull, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { canTest } from "../robustness/support/capabilities.ts";
import { SmallDisk } from "../robustness/support/small-disk.ts";
import { endTestCluster, startTestCluster } from "../support/cluster.ts";
import { runScript } from "../support/scripts.ts";
import { LINK_ADDRESS, Sites, TARGET } from "../support/sites.ts";

/* A source cluster writes more than its disk can hold while its link to the sync target is down. */

const MIB = 1024 * 1024;
const DISK_MIB = 192;
const LOW_WATER_MIB = 16;
const TTL_MS = 20_000;
/** Each device gets one row per millisecond. The values are random, so each takes 8 bytes even when compressed. */
const DEVICES = Array.from({ length: 10 }, (_, i) => `root.line.d${i}`);
const COLUMNS = 15;
const TURN_MS = 1000;
const PERIOD_SECONDS = 2;
const ARRIVED_MS = 180_000;

const FLAGS = {
  disk_low_water_bytes: String(LOW_WATER_MIB * MIB),
  disk_reserve_bytes: String((LOW_WATER_MIB / 4) * MIB),
  expiry_interval_ms: "2000",
  memtable_close_bytes: String(2 * MIB),
  raft_log_buffer_size: String(4 * MIB),
  max_raft_log_persist_data_size_per_file: String(4 * MIB),
};

/** Only a full run has this test, because filling the disk with writes takes minutes. */
const isPossible = isFull && canTest("an edge whose disk fills up while it cannot send", "mounts");

const random = new SeededRandom(SEED);

let disk: SmallDisk;
let source: LocalClusterState;
let target: LocalClusterState;
let sites: Sites;
let from: Session;
let to: Session;
beforeAll(async () => {
  if (!isPossible) return;
  disk = await SmallDisk.mount("ext4", DISK_MIB);
  [source, target] = await Promise.all([
    startTestCluster({ nodes: 1, flags: FLAGS, within: disk.directory }),
    startTestCluster({ nodes: 1, flags: { cluster_name: "centre", ip_white_list: `${LINK_ADDRESS}/32` } }),
  ]);
  sites = await Sites.between(source, target);
  from = await connect({ addresses: [source.nodes[0]?.rpc ?? ""] });
  to = await connect({ addresses: [target.nodes[0]?.rpc ?? ""] });
});
afterAll(async () => {
  for (const session of [from, to]) await session?.close();
  await sites?.end();
  for (const state of [source, target]) await endTestCluster(state);
  await disk?.unmount();
});

async function copy(): Promise<CopyReport | undefined> {
  return (await operate<SyncReport>(addressOf(source.nodes[0]?.rpc ?? ""), { do: "sync" })).copies[0];
}

/** Writes one row per millisecond from `since` until now. Returns the next timestamp. */
async function writeSince(since: number): Promise<number> {
  await new Promise((done) => setTimeout(done, Math.max(0, since + TURN_MS - Date.now())));
  const now = Date.now();
  const times = Array.from({ length: now - since }, (_, i) => since + i);
  for (const device of DEVICES) {
    const columns = Array.from({ length: COLUMNS }, (_, c) => {
      return { name: `s${c}`, type: "DOUBLE" as const, values: times.map(() => random.unit()) };
    });
    await from.insert(tabletFromArrays({ device, times, columns }));
  }
  return now;
}

/** Returns the row count of each device at the target. */
async function rowsThere(condition: string): Promise<readonly number[]> {
  const result = await to.execute(`SELECT count(s0) FROM ${TARGET}.line.* WHERE ${condition}`);
  return (await result.toArray())[0]?.values.map(Number) ?? [];
}

it.runIf(isPossible)(
  "rejects no write, reports the lost time range, and sends the rest later",
  async () => {
    const first = Date.now();
    const firstEnd = await writeSince(first);
    await from.execute(`SET TTL TO root.line ${TTL_MS}`);
    expect(await sites.run(1, "--once")).toMatchObject({ code: 0 });
    sites.link.break();
    sites.startSender(1, PERIOD_SECONDS);

    const begin = Date.now();
    const mib = (next: number) => Math.round(((next - begin) * DEVICES.length * COLUMNS * 8) / MIB);
    let next = begin;
    let leastMib = DISK_MIB;
    while (mib(next) < 1.25 * DISK_MIB) {
      next = await writeSince(next);
      leastMib = Math.min(leastMib, Math.round(disk.freeBytes / MIB));
    }
    const lostAt = async () => Date.parse((await copy())?.lost?.to ?? "");
    // Only expired rows are lost.
    expect(await lostAt()).toBeLessThan(Date.now() - TTL_MS);
    const { host, port } = addressOf(source.nodes[0]?.rpc ?? "");
    const shown = await runScript("nodetool.sh", ["-h", host, "-p", `${port}`, "sync"]);
    expect(shown.out).toContain(`points expired before they were sent:\n  ${new Date(begin).toISOString()} to `);
    console.log(
      `${mib(next)} MiB were written on a disk of ${DISK_MIB} MiB, of which ${leastMib} MiB were always free\n${shown.out}`,
    );

    // Otherwise rows would keep expiring during the transfer, because disk space stays low until all are sent.
    await from.execute("UNSET TTL TO root.line");
    sites.link.mend();
    let rest = 0;
    let rows: readonly number[] = [];
    await eventually(
      "the rest is at the centre",
      async () => {
        const lostTo = await lostAt();
        rest = next - lostTo - 1;
        rows = await rowsThere(`time > ${lostTo}`);
        return rows.every((count) => count === rest);
      },
      { limitMs: ARRIVED_MS },
    ).catch((error: Error) => expect.fail(`${error.message}: ${rest} rows of each device; ${rows.join()}`));
    console.log(`the rows of the last ${rest / 1000} of ${(next - begin) / 1000} s have arrived`);
    expect(rest).toBeGreaterThan(0);
    expect(await rowsThere(`time < ${begin}`)).toEqual(DEVICES.map(() => firstEnd - first));
    // The target may still have rows that have expired at the source.
    await from.execute(`SET TTL TO root.line ${TTL_MS}`);
    expect(await sites.run(1, "--verify")).toMatchObject({ code: 0 });
  },
  900_000,
);
