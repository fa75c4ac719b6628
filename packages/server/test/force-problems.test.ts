import { expect, it } from "vitest";
import { problemsOf } from "../src/operator/doctor.ts";
import type { Evidence } from "../src/operator/facts.ts";
import { soundCluster } from "./support/cluster-facts.ts";

function textsOf(evidence: Evidence, name: string): readonly string[] {
  return problemsOf(evidence).flatMap(({ problem, text }) => (problem === name ? [text] : []));
}

/** Node 1 leads the meta group, and node 2 claims to lead it with these voters. */
function withSecondLeader(voters: readonly number[]): Evidence {
  return soundCluster({ 1: { replicas: { voters: [1, 2, 3, 4] } }, 2: { replicas: { role: "leader", voters } } });
}

it("doctor reports two leaders that can both commit", () => {
  expect(textsOf(withSecondLeader([2]), "two-leaders")[0]).toMatch(
    "meta is led by node 1 (voters 1, 2, 3, 4) and node 2 (voters 2)",
  );
});

it("doctor does not mistake a leader change for two leaders", () => {
  expect(textsOf(withSecondLeader([4, 3, 2, 1]), "two-leaders").join()).not.toContain("meta");
  expect(textsOf({ ...withSecondLeader([2]), earlier: soundCluster().statuses }, "two-leaders")).toEqual([]);
});

it("doctor reports a fenced node, and does not advise starting it", () => {
  const down = soundCluster({ 3: undefined });
  const nodes = down.nodes.map((node) => (node.id === 3 ? { ...node, isLost: true as const } : node));
  expect(textsOf({ ...down, nodes }, "node-lost")).toEqual([expect.stringMatching(/^node 3 .* was fenced/)]);
  expect(textsOf({ ...down, nodes }, "node-down")).toEqual([]);
});
