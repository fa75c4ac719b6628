import { dataGroup } from "@ringtide/common";
import { expect, it } from "vitest";
import { type ReplicationFacts, replicationOf, tolerableFailures } from "../src/health/replication.ts";
import { underReplicatedText } from "../src/operator/replication-problems.ts";
import { type Changes, soundCluster } from "./support/cluster-facts.ts";

const GROUP = { group: dataGroup(1, 0), home: 1, members: [1, 2, 3], slots: 10_000 };

const tolerance = (facts: ReplicationFacts) => tolerableFailures(replicationOf(facts));
const firstDataGroup = (facts: ReplicationFacts) => replicationOf(facts)[1];

it.each<[string, Changes | undefined]>([
  ["does not respond", undefined],
  ["has not opened its replica", { node: { replicas: [] } }],
  ["has stopped its replica", { replicas: { stopped: "INTERNAL: a bug" } }],
  ["may not vote", { replicas: { mayVote: false } }],
  ["has a replica that diverged", { replicas: { differs: "mending" } }],
  ["has damaged or missing data files", { replicas: { damagedFiles: 1 } }],
  ["is catching up", { replicas: { serves: false } }],
  ["is catching up", { replicas: { durableIndex: 10 } }],
  ["is not storing new log entries", { replicas: { durableIndex: 4999 } }],
])("a replica does not count while its node %s", (reason, second) => {
  const facts = soundCluster({ 2: second }, { groups: [GROUP] });
  expect(underReplicatedText(replicationOf(facts))).toContain(
    `data(1,0) has 2 of 3 replicas up to date; meta has 3 of 4 replicas up to date: node 2 ${reason}`,
  );
  expect(tolerance(facts)).toBe(0);
});

it.each<Changes>([{ node: { diskLevel: 1 } }, { node: { oldestPendingSyncMs: 2000 } }, { replicas: { leader: 0 } }])(
  "no node may fail while an up-to-date replica cannot acknowledge writes: %j",
  (second) => {
    const facts = soundCluster({ 2: second }, { groups: [GROUP] });
    expect(firstDataGroup(facts)).toMatchObject({ upToDate: [1, 2, 3], tolerableFailures: 0 });
  },
);

it("counts a follower that trails a busy leader by less than the time between the samples", () => {
  const at = (index: number) => ({ replicas: { commitIndex: index, durableIndex: index } });
  expect(tolerance(soundCluster({ 1: at(20_000), 2: at(15_000) }, { earlier: soundCluster().statuses }))).toBe(1);
});

it("counts the voters of the log, not the members of the plan", () => {
  const facts = soundCluster({ 1: { replicas: { voters: [1] } } }, { groups: [GROUP] });
  expect(firstDataGroup(facts)).toMatchObject({ upToDate: [1], tolerableFailures: 0 });
});

it("needs both majorities during a membership change, but no learner", () => {
  const plan = { groups: [{ ...GROUP, wanted: [1, 2, 4] }] };
  const joint = { replicas: { voters: [1, 2, 4], votersOutgoing: [1, 2, 3] } };
  const spare = (changes: Parameters<typeof soundCluster>[0]) =>
    firstDataGroup(soundCluster(changes, plan))?.tolerableFailures;
  expect(spare({ 4: undefined })).toBe(1);
  expect(spare({ 1: joint })).toBe(1);
  expect(spare({ 1: joint, 3: undefined })).toBe(0);
  expect(spare({ 1: joint, 4: undefined })).toBe(0);
});

it("is limited by the meta group, and by a replication factor that was just lowered", () => {
  expect(tolerance(soundCluster({ 4: undefined }, { groups: [GROUP] }))).toBe(0);
  expect(tolerance(soundCluster({}, { replicas: 2 }))).toBe(0);
});
