import { type ClusterNode, NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { encodeCommand, type ImportCommand } from "@ringtide/engine";
import { columnFromValues, DataType, encodeBlock, timesFromNumbers } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { replicaOf, writeCommand } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";

const GROUP = 16;
const DEVICE = "root.a.d";

/** Always the same position in the same change range. */
function importOf(measurements: readonly string[]): ImportCommand {
  const columns = measurements.map(() => columnFromValues(DataType.DOUBLE, [1]));
  const block = encodeBlock({ rows: 1, times: timesFromNumbers([1]), columns });
  const items = [{ kind: "rows", place: { major: 2, minor: 1 }, device: DEVICE, measurements, block }] as const;
  return {
    kind: "import",
    origin: { feed: 9, group: 3 },
    feedPosition: { index: 9, name: 1 },
    cut: 1,
    splits: [],
    items,
  };
}

it("reports a column of another type even when the retry reaches a newly elected leader", async () => {
  const nodes = new VirtualNodes({ clusterVersion: NEWEST_CLUSTER_VERSION });
  await nodes.during(Promise.all([1, 2, 3].map((id) => nodes.start(id))));
  const statusOf = (node: ClusterNode) => replicaOf(node, GROUP).raft.status();
  const leader = () => Array.from(nodes.running.values()).find((node) => statusOf(node).role === "leader");
  await nodes.until("the group has a leader", () => leader() !== undefined);
  const first = leader() ?? expect.fail();
  const series = [{ path: `${DEVICE}.flag`, type: DataType.BOOLEAN, encoding: "", compression: "" }];
  await nodes.during(writeCommand(first, GROUP, { kind: "createSeries", series }));
  await nodes.during(writeCommand(first, GROUP, importOf(["fine"])));
  nodes.kill(first.cluster.self);
  await nodes.until("another node leads", () => leader() !== undefined);
  const second = leader() ?? expect.fail();
  expect(statusOf(second).leaderReady).toBe(false);
  const repeat = encodeCommand(undefined, importOf(["flag", "fine"]));
  await expect(nodes.during(second.cluster.coordinator.write(GROUP, undefined, () => repeat))).rejects.toMatchObject({
    code: "TYPE_MISMATCH",
    details: { path: `${DEVICE}.flag` },
  });
});
