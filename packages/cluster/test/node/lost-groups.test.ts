import { dataGroup, groupName } from "@ringtide/common";
import { expect, it } from "vitest";
import type { NodeStatus, ReplicaStatus } from "../../src/base/status.ts";
import { lostGroups } from "../../src/node/lost-groups.ts";

const GROUP = dataGroup(1, 0);

/** The nodes that a group has lost when these nodes are up. Undefined when it can elect a leader. */
function lostOf(up: readonly number[], replica: Partial<ReplicaStatus>): readonly number[] | undefined {
  const status = {
    group: GROUP,
    name: groupName(GROUP),
    role: "follower",
    leader: 0,
    term: 2,
    lastIndex: 5,
    stopped: "",
  };
  const statuses = up.map((node) => [node, { node, replicas: [{ ...status, ...replica }] } as unknown as NodeStatus]);
  return lostGroups(new Map(statuses as [number, NodeStatus][]))[0]?.lost;
}

it("a group has lost its majority when half of its voters are gone", () => {
  expect(lostOf([1, 2], { voters: [1, 2, 3] })).toBeUndefined();
  expect(lostOf([1], { voters: [1, 2, 3] })).toEqual([2, 3]);
  expect(lostOf([1], { voters: [1, 2] })).toEqual([2]);
  expect(lostOf([1], { voters: [1, 2], role: "leader" })).toBeUndefined();
});

it("while its voters change, a group also needs a majority of the outgoing voters", () => {
  expect(lostOf([2, 3], { voters: [2, 3], votersOutgoing: [1, 2] })).toEqual([1]);
  expect(lostOf([2, 3, 4], { voters: [2, 3, 4], votersOutgoing: [1, 2, 3] })).toBeUndefined();
});
