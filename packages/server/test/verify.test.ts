import { dataGroup } from "@ringtide/common";
import { expect, it } from "vitest";
import { verifiedGroup } from "../src/operator/verify.ts";
import { soundCluster } from "./support/cluster-facts.ts";

const group = dataGroup(1, 0);
const same = { replicas: { stateDigests: [{ index: 4000, digest: "s" }] } };
const { statuses } = soundCluster({ 1: same, 2: same, 3: same });

/** State digests do not cover compacted files. */
it.each([
  ["a a", "agrees agrees"],
  ["a a b", "agrees agrees differs"],
  ["a b c", "differs differs differs"],
  ["a b", "differs differs"],
])("compares compacted files of one name that have the digests %s", (digests, states) => {
  const examined = new Map(
    digests
      .split(" ")
      .map((digest, i) => [i + 1, [{ group, bytes: 1, files: { "16-9.tsfile": digest }, damaged: [], orphaned: [] }]]),
  );
  const members = Array.from(examined.keys());
  const { replicas } = verifiedGroup({ group, members }, { examined, statuses, compared: undefined });
  expect(replicas.map(({ state }) => state).join(" ")).toBe(states);
});

it.each([
  ["mending", undefined, { state: "differs" }],
  ["out", undefined, { state: "differs", staysOut: true }],
  ["out", "unknown", { state: "differs", staysOut: true }],
  ["out", "agrees", { state: "agrees" }],
] as const)("trusts a replica that reports itself as %s when its content compares as %s", (differs, is, expected) => {
  const members = [1, 2, 3];
  const { statuses } = soundCluster({ 1: same, 2: same, 3: { replicas: { ...same.replicas, differs } } });
  const examined = new Map(members.map((node) => [node, [{ group, bytes: 0, files: {}, damaged: [], orphaned: [] }]]));
  const compared = is && new Map([[group, { index: 4000, replicas: new Map([[3, { is, in: [], from: [1, 2] }]]) }]]);
  const { replicas } = verifiedGroup({ group, members }, { examined, statuses, compared });
  expect(replicas.map(({ state, staysOut }) => ({ state, staysOut }))).toEqual([
    { state: "agrees" },
    { state: "agrees" },
    expected,
  ]);
});
