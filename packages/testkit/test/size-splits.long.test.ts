import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";
import { SeededRandom } from "../src/random/seeded-random.ts";
import { watchLogs } from "../src/sim/plain-cluster.ts";

const KIB = 1024;
const SPLIT_BYTES = 64 * KIB;
/** Several times the interval at which the meta leader checks the sizes. */
const CHECKS_MS = 60_000;
const ROWS = 192;

async function formed(changes: object = {}, prepare?: (cluster: SimCluster) => void) {
  const cluster = new SimCluster({ seed: 1, changes: { groupSplitBytes: SPLIT_BYTES, ...changes } });
  const reasons: unknown[] = [];
  watchLogs(cluster, ({ message, fields }) => {
    if (message.startsWith("groups exceed group_split_bytes")) reasons.push(fields["reason"]);
  });
  prepare?.(cluster);
  await cluster.form();
  const { session } = await cluster.runFor(cluster.connect(), 10_000);
  const random = new SeededRandom(1);
  /** Writes about 1.5 times SPLIT_BYTES for each of the three groups. */
  const write = async (devices: number) => {
    for (let row = 0; row < ROWS; row++) {
      const text = Array.from({ length: 140 }, () => random.unit().toString(36).slice(2)).join("");
      await session.execute(`insert into root.g.d${row % devices}(timestamp, a) values (${row}, '${text}')`);
    }
    await session.execute("FLUSH");
  };
  const count = async () => {
    const rows = await (await session.execute("select count(a) from root.g.* group by level = 1")).toArray();
    return Number(rows[0]?.values[0]);
  };
  return {
    cluster,
    reasons,
    write: (devices: number) => cluster.runFor(write(devices), 60_000),
    count: () => cluster.runFor(count(), 10_000),
    async groupsLater() {
      await cluster.run(CHECKS_MS);
      return cluster.node(0).node?.cluster.metaState.table.groups.length;
    },
  };
}

it("large groups split once, and keep their rows", async () => {
  const at = await formed();
  await at.write(ROWS);
  expect(await at.groupsLater()).toBe(6);
  expect(await at.groupsLater()).toBe(6);
  expect(await at.count()).toBe(ROWS);
});

it("one large device causes no split", async () => {
  const at = await formed();
  await at.write(1);
  expect(await at.groupsLater()).toBe(3);
});

it.each([{ groupSplitBytes: 0 }, { minGroupsPerNode: 0 }])("no group splits with %o", async (changes) => {
  const at = await formed(changes);
  await at.write(ROWS);
  expect(await at.groupsLater()).toBe(3);
});

it("a split waits for a node that is down, and says so once", async () => {
  const at = await formed();
  await at.write(ROWS);
  at.cluster.node(2).kill();
  expect(await at.groupsLater()).toBe(3);
  expect(at.reasons).toEqual([expect.stringMatching(/^node \d does not respond$/)]);
  at.cluster.node(2).start();
  expect(await at.groupsLater()).toBe(6);
});

it("splits end at 64 replicas per node", async () => {
  const at = await formed({ groupSplitBytes: 1, multiRaftFactor: 6 });
  await at.write(ROWS);
  expect(await at.groupsLater()).toBe(36);
  expect(await at.groupsLater()).toBe(36);
  expect(at.reasons).toEqual(["node 1 would have more than 64 replicas; add nodes"]);
});
