import { groupName } from "@ringtide/common";
import { expect, it } from "vitest";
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
