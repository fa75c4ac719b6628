import type { Session } from "@ringtide/client";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { describe, expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";
import { EPOCH_MS } from "../src/ports/sim-clock.ts";

const DAY_MS = 24 * 3_600_000;
const EXPIRY_INTERVAL_MS = 2000;
const ROWS = 100;
const TICKS = { ms: 1n, us: 1000n, ns: 1_000_000n };

type Precision = keyof typeof TICKS;

async function formed(nodes: number, precision: Precision = "ms"): Promise<{ cluster: SimCluster; session: Session }> {
  const flags = {
    timestamp_precision: precision,
    undo_hours: "0",
    expiry_interval_ms: String(EXPIRY_INTERVAL_MS),
    default_replica_num: String(nodes),
  };
  const cluster = new SimCluster({ seed: 7, nodes, flags });
  await cluster.form();
  const versions = () => cluster.nodes.map((node) => node.node?.cluster.metaState.clusterVersion);
  await cluster.runUntil(
    () => versions().every((version) => version === NEWEST_CLUSTER_VERSION),
    10_000,
    "the newest version is used",
  );
  const { session } = await cluster.runFor(cluster.connect(), 10_000);
  return { cluster, session };
}

/** Writes rows of today and rows of last year into files. With a time to live of 30 days, the latter have expired. */
async function write(session: Session, precision: Precision): Promise<void> {
  await session.execute("SET STORAGE GROUP TO root.g");
  for (const [device, ageMs] of [
    ["fresh", 0],
    ["old", 365 * DAY_MS],
  ] as const)
    for (let row = 0; row < ROWS; row++) {
      const time = BigInt(EPOCH_MS - ageMs + row) * TICKS[precision];
      await session.execute(`INSERT INTO root.g.${device}(time, s) VALUES (${time}, ${row})`);
    }
  await session.execute("FLUSH");
}

const setTtl = (session: Session) => session.execute(`SET TTL TO root.g ${30 * DAY_MS}`);

/** Number of rows that each node returns. Each node also looks at its own clock. */
async function counts(cluster: SimCluster, device: string): Promise<number[]> {
  const found: number[] = [];
  for (const node of cluster.nodes) {
    const addresses = [`${node.name}:55560`];
    const { session } = await cluster.runFor(cluster.connect({ addresses }), 10_000);
    const result = await cluster.runFor(session.execute(`SELECT s FROM root.g.${device}`), 10_000);
    found.push((await cluster.runFor(result.toArray(), 10_000)).length);
  }
  return found;
}

describe("a wall clock that is 60 days ahead", () => {
  for (const [position, precision] of [
    [0, "ms"],
    [1, "us"],
    [2, "ns"],
  ] as const)
    it(`hides and deletes nothing on three nodes (node ${position + 1}, ${precision})`, async () => {
      const { cluster, session } = await formed(3, precision);
      await cluster.runFor(write(session, precision), 60_000);
      const { machine } = cluster.node(position);
      machine.jumpWall(60 * DAY_MS);
      await cluster.runFor(setTtl(session), 10_000);
      await cluster.run(5 * EXPIRY_INTERVAL_MS);
      expect(await counts(cluster, "fresh")).toEqual([ROWS, ROWS, ROWS]);
      expect(await counts(cluster, "old")).toEqual([0, 0, 0]);

      machine.jumpWall(-60 * DAY_MS);
      await cluster.run(5 * EXPIRY_INTERVAL_MS);
      expect(await counts(cluster, "fresh")).toEqual([ROWS, ROWS, ROWS]);
    });

  it("hides and deletes nothing on a single node", async () => {
    const { cluster, session } = await formed(1);
    await cluster.runFor(write(session, "ms"), 60_000);
    await cluster.runFor(setTtl(session), 10_000);
    cluster.node(0).machine.jumpWall(60 * DAY_MS);
    await cluster.run(5 * EXPIRY_INTERVAL_MS);
    expect(await counts(cluster, "fresh")).toEqual([ROWS]);
    expect(await counts(cluster, "old")).toEqual([0]);
  });

  it("keeps expired points from being deleted until the clock is right again", async () => {
    const { cluster, session } = await formed(3);
    await cluster.runFor(write(session, "ms"), 60_000);
    const { machine } = cluster.node(2);
    machine.jumpWall(60 * DAY_MS);
    await cluster.run(1000);
    await cluster.runFor(setTtl(session), 10_000);
    await cluster.run(5 * EXPIRY_INTERVAL_MS);
    const storedPoints = () => {
      const running = cluster.node(0).node?.cluster;
      const storages = running?.metaState.table.groups.map(({ group }) => running.replica(group)?.storage) ?? [];
      return storages.reduce(
        (sum, storage) => sum + (storage?.files() ?? []).reduce((points, file) => points + file.points, 0),
        0,
      );
    };
    expect(storedPoints()).toBe(2 * ROWS);
    machine.jumpWall(-60 * DAY_MS);
    await cluster.runUntil(() => storedPoints() === ROWS, 120_000, "only fresh points are left");
  });
});
