import type { RunningCluster } from "@ringtide/cluster";
import { dataGroup, META_GROUP } from "@ringtide/common";
import type { RaftStatus } from "@ringtide/raft";
import { expect, it } from "vitest";
import { SimCluster, type SimNode } from "../src/index.ts";

const NODES = 5;
const WRITE_TIMEOUT_MS = 4000;
const DEVICES = 20;

/**
 * Returns the members of a group, preferred leader first. The meta group's leader is not among them, so it can commit
 * without them.
 */
function membersBeside(cluster: SimCluster): readonly [SimNode, SimNode, SimNode] {
  const leads = ({ node }: SimNode) => node?.cluster.replica(META_GROUP)?.raft.status().role === "leader";
  const leader = cluster.nodes.findIndex(leads);
  const after = (step: number) => cluster.node((leader + step) % NODES);
  return [after(1), after(2), after(3)];
}

it("a group splits once, though its leader retries before it has applied the split", async () => {
  const flags = {
    write_operation_timeout_ms: String(WRITE_TIMEOUT_MS),
    disk_stall_limit_ms: "60000",
    default_replica_num: "3",
  };
  const cluster = new SimCluster({ seed: 1, nodes: NODES, flags });
  await cluster.form();
  const { session } = await cluster.runFor(cluster.connect(), 10_000);
  const write = async (time: number) => {
    for (let device = 0; device < DEVICES; device++)
      await session.execute(`INSERT INTO root.g.d${device}(time, s) VALUES (${time}, ${device})`);
  };
  await cluster.runFor(write(1), 30_000);

  const members = membersBeside(cluster);
  const [home, ...others] = members;
  const own = home.node?.cluster as RunningCluster;
  const group = dataGroup(own.self, 0);
  const status = () => own.replica(group)?.raft.status() as RaftStatus;
  await cluster.runUntil(() => status().leaderReady, 10_000, "the preferred leader leads the group");
  await cluster.runFor(own.coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 }), 10_000);
  const splitIndex = status().lastIndex + 2;
  await cluster.runUntil(
    () => status().lastIndex === splitIndex,
    10_000,
    "the leader has flushed and proposed the split",
  );

  // The others commit the split, and the leader cannot apply it.
  home.machine.disk.device.stall();
  await cluster.run(WRITE_TIMEOUT_MS - 100);
  for (const { machine } of others) machine.disk.device.stall();
  await cluster.runUntil(() => status().lastIndex > splitIndex, 10_000, "the leader flushes to retry");
  home.machine.disk.device.release();
  await cluster.runUntil(() => own.metaState.epochOf(group) === splitIndex, 10_000, "the plan has the split");
  for (const { machine } of others) machine.disk.device.release();

  await cluster.run(10_000);
  const epochs = members.map(({ node }) => node?.cluster.replica(group)?.storage?.epoch);
  expect(epochs).toEqual([splitIndex, splitIndex, splitIndex]);
  await cluster.runFor(write(2), 30_000);
});
