import { setImmediate } from "node:timers/promises";
import type { FormationRecord } from "@ringtide/cluster";
import { dataGroup, nullLogger, RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import type { SlotRun } from "@ringtide/engine";
import { EntryKind } from "@ringtide/raft";
import { expect, it } from "vitest";
import { encodeMetaCommand, type MetaCommand } from "../../src/meta/command.ts";
import { MetaState } from "../../src/meta/state.ts";
import { MembersTask } from "../../src/tasks/members-task.ts";

const GROUP = dataGroup(1, 0);
const FORMATION: FormationRecord = {
  clusterUuid: "c",
  clusterName: "test",
  members: [{ id: 1, uuid: "u", addresses: { host: "h", metaPort: 1, dataPort: 2, clientPort: 3 } }],
  replicas: 1,
  groupsPerHeader: 1,
  slotStrategy: { name: "device-hash", slotCount: 100, salt: 1 },
  precision: "ms",
};

/** A meta group, and the leader of the only data group, which is to split into two. */
function make() {
  const state = new MetaState(FORMATION, undefined);
  const apply = (command: MetaCommand) => {
    const payload = encodeMetaCommand(undefined, command);
    state.apply({
      index: state.appliedIndex + 1,
      term: 1,
      kind: EntryKind.PHYSICAL_PLAN,
      session: 0,
      sequence: 0,
      payload,
    });
  };
  apply({ kind: "splitGroups", parts: 2 });
  const configuration = { voters: [1], votersOutgoing: [], learners: [] };
  const status = { leaderReady: true, transferTo: 0, configuration, configurationIndex: 1, commit: 1 };
  /** Returns what the leader reports to the meta group for this epoch and these slots. The meta group applies it. */
  const tell = (epoch: number, ...slots: readonly SlotRun[]): readonly MetaCommand[] => {
    const told: MetaCommand[] = [];
    const parts = {
      state,
      coordinator: { writeMeta: async (_: unknown, command: MetaCommand) => void told.push(command) },
      replicas: [{ raft: { group: GROUP, stopped: undefined, status: () => status }, storage: { epoch, slots } }],
      clock: systemClock,
      logger: nullLogger,
    };
    new MembersTask(parts as unknown as ConstructorParameters<typeof MembersTask>[0]).tick();
    told.forEach(apply);
    return told;
  };
  return { state, apply, tell };
}

it("reports only a new split to the meta group", () => {
  const { state, tell } = make();
  expect(tell(0)).toEqual([]);
  expect(tell(20, [0, 50])).toHaveLength(1);
  expect(state.epochOf(GROUP)).toBe(20);
  expect(state.table.groups.map(({ group }) => state.table.slotsOf(group))).toEqual([50, 50]);
  expect(tell(20, [0, 50])).toEqual([]);
  // This replica has yet to apply the split that the meta group knows of.
  expect(tell(0)).toEqual([]);
});

it("accepts the epoch of a group that split twice for one planned split, but no other slots", () => {
  const { state, apply, tell } = make();
  tell(20, [0, 50]);
  tell(30, [0, 50]);
  expect(state.epochOf(GROUP)).toBe(30);
  apply({ kind: "splitGroups", parts: 2 });
  tell(40, [0, 50]);
  expect(state.epochOf(GROUP)).toBe(40);
  expect(state.partsOf(GROUP)).toHaveLength(2);
  expect(tell(50, [0, 10])).toEqual([]);
  tell(50, [0, 25]);
  expect(state.partsOf(GROUP)).toBeUndefined();
  expect(state.table.slotsOf(GROUP)).toBe(25);
});

it("warns once a minute while the meta group refuses a report", async () => {
  const { state } = make();
  const configuration = { voters: [1], votersOutgoing: [], learners: [] };
  const status = { leaderReady: true, transferTo: 0, configuration, configurationIndex: 1, commit: 1 };
  const [warnedAt, reportedAt]: [number[], number[]] = [[], []];
  let nowMs = 0;
  const writeMeta = async () => {
    reportedAt.push(nowMs);
    throw new RingtideError("DISK_FULL", `${nowMs} bytes are left`);
  };
  const task = new MembersTask({
    state,
    coordinator: { writeMeta },
    replicas: [{ raft: { group: GROUP, status: () => status }, storage: { epoch: 20, slots: [[0, 50]] } }],
    clock: { ...systemClock, monotonicMs: () => nowMs },
    logger: { ...nullLogger, warn: () => warnedAt.push(nowMs) },
  } as unknown as ConstructorParameters<typeof MembersTask>[0]);
  for (; nowMs < 130_000; nowMs += 200) {
    task.tick();
    await setImmediate();
  }
  expect([reportedAt.length, warnedAt]).toEqual([650, [0, 60_000, 120_000]]);
});
