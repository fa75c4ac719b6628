import type { ClusterNode } from "@ringtide/cluster";
import { expect, it } from "vitest";
import { GROUP, writeCommand } from "../support/nodes.ts";
import { simulate } from "../support/virtual-nodes.ts";

const ROWS = 400;

function insert(node: ClusterNode, time: number): Promise<unknown> {
  return writeCommand(node, GROUP, {
    kind: "insertRows",
    rows: [{ device: "root.a.d", time: BigInt(time), measurements: ["s"], values: [{ kind: "integer", value: 1n }] }],
  });
}

it("has a working leader after all nodes restart with more log to apply than may be uncommitted", () =>
  simulate(async (nodes) => {
    // A leader may have four uncommitted entries of this size, and a follower eight unapplied ones. The rows below need
    // far more.
    await nodes.form(3, { maxEntryBytes: 2048 });
    const ready = (node: ClusterNode) => node.cluster.replica(GROUP)?.raft.status().leaderReady === true;
    // The preferred leader leads eventually. Until then, leadership may move during a write, and a write without a
    // request number is not retried.
    await nodes.until("the preferred leader leads", () => ready(nodes.node(1)), 20_000);
    for (let at = 0; at < ROWS; at += 20)
      await Promise.all(Array.from({ length: 20 }, (_, i) => insert(nodes.node(1), at + i)));
    for (const id of [1, 2, 3]) await nodes.stop(id);
    await Promise.all([1, 2, 3].map((id) => nodes.start(id)));
    await nodes.until("a leader is ready", () => nodes.all.some(ready));
    await nodes.until("the header leads again", () => ready(nodes.node(1)), 20_000);
    await insert(nodes.node(1), ROWS);
    expect(nodes.all.filter(ready)).toHaveLength(1);
  }));
