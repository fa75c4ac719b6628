import { expect, it } from "vitest";
import { stopProblem } from "../src/monitoring/safe-to-stop.ts";
import { type Changes, soundCluster } from "./support/cluster-facts.ts";

/** Returns node 1's answer when its only group has these voters and node 2 reports the changes `second`. */
function answer(second: Changes | undefined, voters = [1, 2, 3], votersOutgoing: number[] = []): string | undefined {
  const changed = { 1: { replicas: { voters, votersOutgoing } }, 2: second };
  return stopProblem(1, soundCluster(changed, { groups: [] }).statuses);
}

it.each<[string, Changes | undefined]>([
  ["does not respond", undefined],
  ["has not opened its replica", { node: { replicas: [] } }],
  ["is low on disk space", { node: { diskLevel: 1 } }],
  ["has a stalled disk", { node: { oldestPendingSyncMs: 5000 } }],
  ["has stopped its replica", { replicas: { stopped: "INTERNAL: a bug" } }],
  ["may not vote", { replicas: { mayVote: false } }],
  ["has a replica that diverged", { replicas: { differs: "out" } }],
  ["does not know the leader", { replicas: { leader: 0 } }],
  ["is catching up", { replicas: { serves: false } }],
  ["is catching up", { replicas: { durableIndex: 10 } }],
])("a node of three is needed while another %s", (reason, second) => {
  expect(answer(second)).toContain(`meta would lose its majority without this node: node 2 ${reason}`);
});

it("a node is needed while the other two cannot reach each other", () => {
  expect(answer({ node: { unheard: [3] } })).toContain("the link between nodes 2 and 3 is broken");
  expect(answer({ node: { unheard: [1] } })).toBeUndefined();
});

it("a node may stop when the other voters are a majority, before and after a change of members", () => {
  expect(answer({ replicas: { durableIndex: 4990 } })).toBeUndefined();
  expect(answer(undefined, [1, 3, 4])).toBeUndefined();
  expect(answer(undefined, [2, 3, 4])).toBeUndefined();
  expect(answer(undefined, [1, 2, 3, 4])).toContain("node 2 does not respond");
  expect(answer(undefined, [1, 3, 4], [1, 2, 3])).toContain("node 2 does not respond");
  expect(answer({}, [1, 2])).toContain("it has fewer than three replicas");
});
