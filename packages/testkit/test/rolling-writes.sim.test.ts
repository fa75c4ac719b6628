import type { Session } from "@ringtide/client";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { hasCode, PathPattern } from "@ringtide/common";
import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";

const DEVICES = Array.from({ length: 8 }, (_, i) => `root.g.d${i}`);
const ROWS = 100;

/** Creates a series below another series of each device. Returns the devices where that was refused. */
async function createBelow(session: Session, name: string): Promise<string[]> {
  const refused: string[] = [];
  for (const device of DEVICES)
    await session.execute(`CREATE TIMESERIES ${device}.s.${name} DOUBLE`).catch((error: unknown) => {
      if (!hasCode(error, "SERIES_EXISTS")) throw error;
      refused.push(device);
    });
  return refused;
}

async function valuesOf(session: Session, sql: string): Promise<unknown[]> {
  return (await (await session.execute(sql)).toArray()).map(({ values }) => values[0]);
}

/** The series of each group on each node. */
function schemas(cluster: SimCluster) {
  return cluster.nodes.map((node) => {
    const running = node.node?.cluster;
    return running?.metaState.table.groups.map(({ group }) => {
      const schema = running.replica(group)?.storage?.schema;
      const series = schema?.match(new PathPattern("root"), { prefix: true }) ?? [];
      return Array.from(series, ({ device, measurement }) => `${device}.${measurement}`);
    });
  });
}

async function expectEqualReplicas(cluster: SimCluster): Promise<void> {
  await cluster.run(10_000);
  const [first, ...others] = schemas(cluster);
  for (const other of others) expect(other).toEqual(first);
}

it("writes only what a member of the first release can apply, and more after its update", async () => {
  const cluster = new SimCluster({ seed: 1 });
  const last = cluster.node(2);
  last.release = "0.1.0";
  await cluster.form();
  const { session } = await cluster.runFor(cluster.connect(), 10_000);
  const run = <T>(work: Promise<T>) => cluster.runFor(work, 60_000);

  for (const device of DEVICES) await run(session.execute(`CREATE TIMESERIES ${device}.s TEXT`));
  const refused = await run(createBelow(session, "t"));
  expect(refused.length).toBeGreaterThan(0);
  const number = `INSERT INTO ${DEVICES[0]}(time, s) VALUES (1, 5)`;
  // Every leader refuses this, because a node of the first release would refuse it when applying it.
  await expect(run(session.execute(number))).rejects.toMatchObject({ code: "TYPE_MISMATCH" });
  const inserts = Array.from({ length: ROWS }, (_, i) => session.execute(`INSERT INTO root.g.now(v) VALUES (${i})`));
  await run(Promise.all(inserts));
  await expectEqualReplicas(cluster);

  last.kill();
  last.start();
  const isNew = () =>
    cluster.nodes.every(({ node }) => node?.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
  await cluster.runUntil(isNew, 60_000, "all know that all are updated");
  expect(await run(createBelow(session, "u"))).toEqual([]);
  await run(session.execute(number));
  // The refused entries must stay refused when the nodes apply their logs again.
  for (const node of cluster.nodes) {
    node.kill();
    node.start();
    await cluster.runUntil(() => node.state === "runs", 60_000, "the node is back");
  }
  await expectEqualReplicas(cluster);
  const all = schemas(cluster)[0]?.flat() ?? [];
  for (const device of DEVICES) expect(all.includes(`${device}.s.t`)).toBe(!refused.includes(device));
  expect(await run(valuesOf(session, `SELECT s FROM ${DEVICES[0]}`))).toEqual(["5"]);
  expect((await run(valuesOf(session, "SELECT v FROM root.g.now"))).toSorted((a, b) => Number(a) - Number(b))).toEqual(
    Array.from({ length: ROWS }, (_, i) => i),
  );
});
