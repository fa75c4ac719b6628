import { type Session, tabletFromArrays } from "@ringtide/client";
import { MIN_CLUSTER_VERSION, MIN_ENCODER_VERSION, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { SimCluster } from "../src/index.ts";

const ROWS = 1000;
const valueAt = (time: number) => Math.sin(time / 1000);

async function write(session: Session, from: number): Promise<void> {
  const times = Float64Array.from({ length: ROWS }, (_, i) => from + i);
  const columns = [{ name: "s", type: "DOUBLE" as const, values: times.map(valueAt) }];
  await session.insert(tabletFromArrays({ device: "root.g.d", times, columns }));
  await session.execute("FLUSH");
}

/** Data files of each node, by name and digest. */
function filesOf(cluster: SimCluster) {
  return cluster.nodes.map((node) => {
    const running = node.node?.cluster;
    return running?.metaState.table.groups.flatMap(({ group }) => running.replica(group)?.storage?.files() ?? []);
  });
}

/** Versions of encoder and cluster that each node uses. */
const versionsOf = (cluster: SimCluster) =>
  cluster.nodes.map((node) => {
    const state = node.node?.cluster.metaState;
    return `${state?.encoderVersion} ${state?.clusterVersion}`;
  });

describe("a cluster whose nodes are updated one at a time", () => {
  it("keeps the version of its oldest node, and has the same files on all nodes throughout", async () => {
    const cluster = new SimCluster({ seed: 1 });
    for (const node of cluster.nodes) node.startsPreviousRelease = true;
    await cluster.form();
    await cluster.run(1000);
    const { session } = await cluster.runFor(cluster.connect(), 10_000);
    for (const [round, node] of cluster.nodes.entries()) {
      await cluster.runFor(write(session, round * ROWS), 30_000);
      expect(new Set(versionsOf(cluster))).toEqual(new Set([`${MIN_ENCODER_VERSION} ${MIN_CLUSTER_VERSION}`]));
      node.kill();
      node.start();
      await cluster.runUntil(() => node.state === "runs", 30_000, "the node is back");
    }
    await cluster.runUntil(
      () => versionsOf(cluster).every((one) => one === `${NEWEST_ENCODER_VERSION} ${NEWEST_CLUSTER_VERSION}`),
      30_000,
      "the newer versions are used",
    );
    await cluster.runFor(write(session, 3 * ROWS), 30_000);
    await cluster.run(10_000);

    const [files = [], ...others] = filesOf(cluster);
    expect(files).not.toEqual([]);
    for (const other of others) expect(other).toEqual(files);
    const rows = await cluster.runFor(
      session.execute("SELECT s FROM root.g.d").then((result) => result.toArray()),
      30_000,
    );
    expect(rows).toEqual(Array.from({ length: 4 * ROWS }, (_, time) => ({ time, values: [valueAt(time)] })));
  });
});
