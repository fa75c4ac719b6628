import { nullLogger, RingtideError } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { EntryKind } from "@ringtide/raft";
import { describe, expect, it } from "vitest";
import type { Coordinator } from "../../src/coordinator/coordinator.ts";
import { encodeMetaCommand, type MetaCommand } from "../../src/meta/command.ts";
import { MetaState } from "../../src/meta/state.ts";
import { DropTask } from "../../src/tasks/drop-task.ts";

const PATH = "root.a";
const create = { kind: "createStorageGroup", path: PATH } as const;
const remove = { kind: "deleteStorageGroups", paths: [PATH] } as const;

describe("the meta state", () => {
  const formation = {
    clusterUuid: "c",
    clusterName: "test",
    members: [],
    replicas: 1,
    groupsPerHeader: 1,
    slotStrategy: { name: "device-hash", slotCount: 1, salt: 1 },
    precision: "ms",
  } as const;
  const address = { host: "a", metaPort: 1, dataPort: 2, clientPort: 3 };

  function newState() {
    const state = new MetaState({ ...formation, members: [{ id: 1, uuid: "u", addresses: address }] }, undefined);
    const apply = (command: MetaCommand, sequence = 0) =>
      state.apply({
        index: state.appliedIndex + 1,
        term: 1,
        kind: EntryKind.PHYSICAL_PLAN,
        session: 0,
        sequence: 0,
        payload: encodeMetaCommand(
          sequence === 0 ? undefined : { session: 9, sequence, acknowledged: 0, retry: false },
          command,
        ),
      });
    return { state, apply };
  }

  it("does not complete a later deletion when an earlier one is reported done late", () => {
    const { state, apply } = newState();
    for (const command of [create, remove, { kind: "dropDone", path: PATH, number: 1 }, create, remove] as const)
      expect(apply(command)).toMatchObject({ ok: true });
    apply({ kind: "dropDone", path: PATH, number: 1 });
    expect(state.drops).toEqual([{ path: PATH, number: 2 }]);
    expect(new MetaState(state.formation, state.encode(new Uint8Array(0))).drops).toEqual(state.drops);
  });

  it("accepts the retry of a request that was refused while the storage group was being deleted", () => {
    const { apply } = newState();
    apply(create);
    apply(remove);
    expect(apply(create, 1)).toMatchObject({ ok: false, code: "OVERLOADED" });
    apply({ kind: "dropDone", path: PATH, number: 1 });
    expect(apply(create, 1)).toEqual({ ok: true, affected: 1 });
  });
});

it("a drop is not repeated while data groups have yet to respond", async () => {
  const asked: number[] = [];
  const write = (group: number) => {
    asked.push(group);
    return group === 1 ? Promise.reject(new RingtideError("GROUP_STOPPED", "stopped")) : new Promise(() => undefined);
  };
  const table = { groups: [1, 2].map((group) => ({ group, epoch: 0 })) };
  const drops = [1, 2].map((number) => ({ path: `root.a${number}`, number }));
  let nowMs = 0;
  const task = new DropTask({
    state: { drops, appliedIndex: 1, table, deletions: { list: [] } } as unknown as MetaState,
    coordinator: { write } as unknown as Coordinator,
    statuses: async () => new Map(),
    clock: { ...systemClock, monotonicMs: () => nowMs },
    logger: nullLogger,
    metrics: createMetrics(),
  });
  for (let turn = 0; turn < 20; turn++) {
    nowMs += 1000;
    task.tick();
    await new Promise((done) => setImmediate(done));
  }
  expect(asked).toEqual([1, 2, 1, 2]);
});
