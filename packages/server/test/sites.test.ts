import { META_GROUP } from "@ringtide/common";
import { expect, it } from "vitest";
import { toleranceOf } from "../src/health/sites.ts";
import { problemsOf, remarksOf } from "../src/operator/doctor.ts";
import type { Evidence } from "../src/operator/facts.ts";
import { soundCluster } from "./support/cluster-facts.ts";

/** Each letter is the site of a node. */
function located(sites: string, evidence: Evidence = soundCluster()): Evidence {
  const nodes = evidence.nodes.map((node, i) => (i < sites.length ? { ...node, location: sites.charAt(i) } : node));
  return { ...evidence, nodes };
}

const stoppedBySite = (evidence: Evidence) => toleranceOf(evidence).sites?.map(({ wouldStop }) => wouldStop);

it("says nothing about fewer than two sites", () => {
  expect(toleranceOf(soundCluster())).toEqual({ tolerableFailures: 1 });
  expect(toleranceOf(located("aaaa"))).toEqual({ tolerableFailures: 1 });
});

it("names the groups that depend on each of two sites, which is no problem", () => {
  expect(toleranceOf(located("aabb")).sites).toEqual([
    { site: "a", nodes: [1, 2], wouldStop: ["meta", "data(1,0)", "data(4,0)"] },
    { site: "b", nodes: [3, 4], wouldStop: ["meta", "data(2,0)", "data(3,0)"] },
  ]);
  expect(problemsOf(located("aabb"))).toEqual([]);
});

it("does not count on a replica that is damaged", () => {
  expect(stoppedBySite(located("abcd"))).toEqual([[], [], [], []]);
  const damaged = soundCluster({ 4: { replicas: { damagedFiles: 1 } } });
  expect(stoppedBySite(located("abcd", damaged))?.map(({ length }) => length)).toEqual([3, 3, 3, 0]);
});

it("judges the meta group by the voters in its log", () => {
  const evidence = located("abcd");
  for (const replica of [...evidence.statuses.values()].flatMap((status) => status?.replicas ?? []))
    if (replica.group === META_GROUP) Object.assign(replica, { voters: [1, 2] });
  expect(stoppedBySite(evidence)).toEqual([["meta"], ["meta"], [], []]);
});

it("notes a node without a location only if others have one", () => {
  expect(remarksOf(located("abc"))).toMatchObject([
    { remark: "location-missing", text: expect.stringMatching(/node 4$/) },
  ]);
  expect([...remarksOf(located("")), ...remarksOf(located("abcd"))]).toEqual([]);
});
