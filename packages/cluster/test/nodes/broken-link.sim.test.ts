import { groupName } from "@ringtide/common";
import { expect, it } from "vitest";
import { FAST_ELECTIONS, GROUP, writeCommand } from "../support/nodes.ts";
import { simulate } from "../support/virtual-nodes.ts";

it("followers of a quiescent group keep their leader while the link between them is broken", () =>
  simulate(async (nodes) => {
    await nodes.form(3, { quiesceAfterMs: 1000 });
    await nodes.untilNode1Leads();
    await nodes.until("the group is quiescent", () => [1, 2, 3].every((id) => nodes.replica(id).raft.isQuiet));
    const name = groupName(nodes.replica(1).raft.group);
    const cutMs = nodes.world.nowMs;
    nodes.world.network.cutBoth("n2", "n3");
    await nodes.pass(15_000);
    expect(nodes.node(2).cluster.localStatus().brokenLinks).toContainEqual({ from: 3, to: 2, port: "data" });
    expect(
      nodes.logged("leader changed").filter(({ atMs, fields }) => atMs > cutMs && fields["group"] === name),
    ).toEqual([]);
  }));

it("a node connects over a link that is slower than the election timeout", () =>
  simulate(async (nodes) => {
    await nodes.form(3, { ...FAST_ELECTIONS, connectTimeoutMs: 20_000 });
    await nodes.untilNode1Leads();
    for (const near of ["n1", "n2"]) {
      nodes.world.network.delay(near, "n3", 1200);
      nodes.world.network.reset(near, "n3");
    }
    const rows = [
      { device: "root.a.d", time: 1n, measurements: ["s"], values: [{ kind: "text", value: "x" }] },
    ] as const;
    await writeCommand(nodes.node(1), GROUP, { kind: "insertRows", rows });
    const index = nodes.replica(1).storage.appliedIndex;
    await nodes.until("node 3 has the write", () => nodes.replica(3).storage.appliedIndex >= index, 15_000);
  }));
