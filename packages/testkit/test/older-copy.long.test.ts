import { expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";
import { DiskImage } from "../src/ports/disk/disk-image.ts";

const ROWS = 120;
const AGAIN = "reusing data files of the replaced node";

async function rowsAt(cluster: SimCluster, host: string): Promise<number> {
  const { session } = await cluster.runFor(cluster.connect({ addresses: [`${host}:55560`] }), 20_000);
  const result = await cluster.runFor(session.execute("SELECT COUNT(s) FROM root.g.d"), 20_000);
  return Number((await cluster.runFor(result.toArray(), 20_000))[0]?.values[0]);
}

/** Creates a cluster with flushed rows, whose third node has a stale copy of its disk. */
async function withOlderCopy(seed: number): Promise<SimCluster> {
  // The logs do not reach back to the first row.
  const flags = { max_persist_raft_log_number_on_disk: "20", max_number_of_persist_raft_log_files: "1" };
  const cluster = new SimCluster({ seed, flags });
  await cluster.form();
  const { session } = await cluster.runFor(cluster.connect(), 10_000);
  const write = async (from: number) => {
    for (let row = from; row < from + ROWS / 2; row++)
      await session.execute(`INSERT INTO root.g.d(time, s) VALUES (${row}, ${row})`);
    await session.execute("FLUSH");
  };
  await cluster.runFor(write(1), 60_000);
  await cluster.run(5000);
  const { disk } = cluster.node(2).machine;
  const copy = new DiskImage(disk);
  await cluster.runFor(write(1 + ROWS / 2), 60_000);
  await cluster.run(5000);
  cluster.node(2).kill();
  copy.putBack(disk);
  cluster.checks.olderCopies.add(cluster.node(2));
  return cluster;
}

it("a stale copy is refused, and --replace reuses its data files", async () => {
  const cluster = await withOlderCopy(1);
  const node = cluster.node(2);
  node.start();
  await cluster.runUntil(() => node.state === "failed", 10_000, "the copy is refused");
  expect(node.failure?.code).toBe("DATA_DIR_STALE");
  node.join = { replace: true };
  cluster.checks.expectNewNode(node);
  node.start();
  const members = () => cluster.node(0).node?.cluster.members.map(({ id }) => id);
  await cluster.runUntil(() => members()?.join() === "1,2,4", 60_000, "the new node has taken its place");
  const again = cluster.world.logs.lines.filter(({ message }) => message === AGAIN);
  expect(again.reduce((sum, { fields }) => sum + Number(fields["files"]), 0)).toBeGreaterThan(0);
  expect(await rowsAt(cluster, node.name)).toBe(ROWS);
  await cluster.runUntil(() => node.machine.disk.files("/data/replaced").length === 0, 20_000, "no remains are left");
});

it.each([1, 2, 3, 4, 5, 6, 7, 8, 9])("a loss of power at step %i of the replacement does no harm", async (step) => {
  const cluster = await withOlderCopy(10 + step);
  const node = cluster.node(2);
  node.join = { replace: true };
  cluster.checks.expectNewNode(node);
  node.start();
  let left = step;
  const wait = () =>
    node.machine.disk.device.onNext("rename", "/data", () => {
      if (--left > 0) wait();
      else node.losePower();
    });
  wait();
  await cluster.runUntil(() => node.state === "off", 60_000, `step ${step}`);
  node.start();
  const members = () => cluster.node(0).node?.cluster.members.map(({ id }) => id) ?? [];
  await cluster.runUntil(
    () => members().length === 3 && !members().includes(3) && node.state === "runs",
    60_000,
    "the new node has taken its place",
  );
  expect(await rowsAt(cluster, node.name)).toBe(ROWS);
});
