import { duePlacements } from "@ringtide/cluster";
import { expect, it } from "vitest";
import { soundCluster } from "./support/cluster-facts.ts";

it("a leader that the operator chose stays, until replicas move", () => {
  const { groups } = soundCluster();
  const chosen = groups.map((plan) => (plan.home === 1 ? { ...plan, home: 2 } : plan));
  const resting = soundCluster({}, { groups: chosen });
  expect(duePlacements(resting, resting.statuses)).toEqual([]);
  const moving = { ...resting, groups: chosen.map((plan, i) => (i === 3 ? { ...plan, wanted: [1, 2, 3] } : plan)) };
  expect(duePlacements(moving, moving.statuses)).toHaveLength(1);
});

it("a preferred leader that no longer has a replica is replaced", () => {
  const { groups } = soundCluster();
  const lost = soundCluster({}, { groups: groups.map((plan) => (plan.home === 1 ? { ...plan, home: 4 } : plan)) });
  const due = duePlacements(lost, lost.statuses);
  expect(due).toHaveLength(1);
  expect(due[0]?.members).toContain(due[0]?.home);
});
