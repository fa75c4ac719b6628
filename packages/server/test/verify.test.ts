import { dataGroup } from "@ringtide/common";
import { expect, it } from "vitest";
import { verifiedGroup } from "../src/operator/verify.ts";
import { soundCluster } from "./support/cluster-facts.ts";

const group = dataGroup(1, 0);
const same = { replicas: { stateDigests: [{ index: 4000, digest: "s" }] } };
const { statuses } = soundCluster({ 1: same, 2: same, 3: same });

/** State digests leave out the files of merges. */
it.each([
  ["a a", "agrees agrees"],
  ["a a b", "agrees agrees differs"],
  ["a b c", "differs differs differs"],
  ["a b", "differs differs"],
])("compares merged files of one name that have the digests %s", (digests, states) => {
  const examined = new Map(
    digests
      .split(" ")
      .map((digest, i) => [i + 1, [{ group, bytes: 1, files: { "16-9.tsfile": digest }, damaged: [], orphaned: [] }]]),
  );
  const members = Array.from(examined.keys());
  const { replicas } = verifiedGroup({ group, members }, { examined, statuses, compared: undefined });
  expect(replicas.map(({ state }) => state).join(" ")).toBe(states);
});
