import { dataGroup, type GroupNumber, nullLogger, RingtideError } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { PlanFollower } from "../../src/node/plan-follower.ts";

const [LOST, GONE] = [dataGroup(1, 0), dataGroup(2, 0)] as const;

it("removes a replica that has moved away although another group has no leader to ask", async () => {
  const identity = {
    now: { replicas: [LOST, GONE] as readonly GroupNumber[] },
    change: async (changes: { readonly replicas: readonly GroupNumber[] }) => {
      identity.now = changes;
    },
  };
  const parts = {
    identity,
    state: { appliedIndex: 1, table: { groups: [] } },
    membership: { self: 1, list: [], save: async () => undefined },
    transport: { setMembers: () => undefined },
    clock: systemClock,
    logger: nullLogger,
    metrics: createMetrics(),
    own: {
      retire: async (group: GroupNumber) => {
        if (group === LOST) throw new RingtideError("CONSISTENCY_UNAVAILABLE", "no leader");
        return true;
      },
    },
  };
  const follower = new PlanFollower(parts as unknown as ConstructorParameters<typeof PlanFollower>[0]);
  follower.tick();
  await eventually("the other replica is gone", () => !follower.held.includes(GONE));
  expect(follower.held).toEqual([LOST]);
  await follower.close();
});

it("reopens a replica whose removal failed halfway when the group moves back", async () => {
  const open = new Set<GroupNumber>([GONE]);
  const state = { appliedIndex: 1, table: { groups: [] as { group: GroupNumber }[], holdersOf: () => [1] } };
  const parts = {
    identity: { now: { replicas: [GONE] } },
    state,
    membership: { self: 1, list: [], save: async () => undefined },
    transport: { setMembers: () => undefined },
    clock: systemClock,
    logger: nullLogger,
    metrics: createMetrics(),
    own: {
      retire: async (group: GroupNumber) => {
        open.delete(group);
        throw new RingtideError("DISK_FULL", "no space for the log's cuts");
      },
      openAll: async (groups: readonly GroupNumber[]) => {
        for (const group of groups) open.add(group);
      },
    },
  };
  const follower = new PlanFollower(parts as unknown as ConstructorParameters<typeof PlanFollower>[0]);
  follower.tick();
  await eventually("the replica is closed", () => !open.has(GONE));
  state.table.groups = [{ group: GONE }];
  state.appliedIndex = 2;
  const isOpenAfterTick = () => {
    follower.tick();
    return open.has(GONE);
  };
  await eventually("the replica is open again", isOpenAfterTick);
  expect(follower.held).toEqual([GONE]);
  await follower.close();
});
