import { Deadline, dataGroup, nullLogger, type RequestId, RingtideError } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { decodeWrite } from "@ringtide/engine";
import { EntryKind } from "@ringtide/raft";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { DataRouter, type DataRouterParts } from "../../src/coordinator/data-router.ts";
import { TurnQueue } from "../../src/group/turn-queue.ts";
import { encodeMetaCommand, type MetaCommand } from "../../src/meta/command.ts";
import { MetaState } from "../../src/meta/state.ts";

const GROUP = dataGroup(1, 0);

/** A write to a known storage group needs no other dependency. */
const unexpected = () => expect.unreachable();

/** The state of a cluster with one node and one data group, which has a planned split. */
function stateBeforeSplit(): MetaState {
  const addresses = { host: "h", metaPort: 1, dataPort: 3, clientPort: 5 };
  const state = new MetaState(
    {
      ...{ clusterUuid: "c", clusterName: "test", replicas: 1, groupsPerHeader: 1, precision: "ms" },
      members: [{ id: 1, uuid: "u", addresses }],
      slotStrategy: { name: "device-hash", slotCount: 10, salt: 1 },
    },
    undefined,
  );
  apply(state, { kind: "createStorageGroup", path: "root.a" });
  apply(state, { kind: "setClusterVersion", version: 2 });
  apply(state, { kind: "splitGroups", parts: 2 });
  return state;
}

function apply(state: MetaState, command: MetaCommand): void {
  const payload = encodeMetaCommand(undefined, command);
  const index = state.appliedIndex + 1;
  const outcome = state.apply({ index, term: 1, kind: EntryKind.PHYSICAL_PLAN, session: 0, sequence: 0, payload });
  expect(outcome).toMatchObject({ ok: true });
}

/**
 * Sends a write to a group that rejects the last attempt because it has split. Returns the request that its part gets.
 */
async function sentToPart(attempts: readonly boolean[]): Promise<RequestId | undefined> {
  const metaState = stateBeforeSplit();
  let sent: { readonly request: RequestId | undefined; readonly epoch: number } | undefined;
  const coordinator: DataRouterParts["coordinator"] = {
    leaderOf: () => 1,
    writeDeadline: () => new Deadline(systemClock, HANG_LIMIT_MS),
    otherTable: async () => apply(metaState, { kind: "groupSplit", group: GROUP, index: 7 }),
    write: async (_, request, payload) => {
      if (metaState.epochOf(GROUP) === 7) {
        sent = decodeWrite(payload(request?.retry === true));
        return { index: 8, affected: 1 };
      }
      for (const retry of attempts) payload(retry);
      throw new RingtideError("SLOT_NOT_OWNED", "the group has split");
    },
    writeShared: unexpected,
    writeMeta: unexpected,
    catchUpMetaForWrite: unexpected,
    flush: unexpected,
    compactFiles: unexpected,
  };
  const router = new DataRouter({
    turns: new TurnQueue(systemClock),
    ...{ self: 1, clock: systemClock, metaState, coordinator },
    expiry: { hidden: () => () => [], nowMs: undefined },
    logger: nullLogger,
    metrics: createMetrics(),
    schemaOf: () => undefined,
    reader: { read: unexpected, readsHere: unexpected },
    options: {
      maxEntryBytes: 1 << 20,
      commitDelayMs: 0,
      allowLateTimes: false,
      autoCreateSchema: true,
      precision: "ms",
    },
  });
  const row = {
    device: "root.a.d",
    time: undefined,
    measurements: ["s"],
    values: [{ kind: "integer", value: 1n }],
  } as const;
  const request = { session: 1, sequence: 1, acknowledged: 0, retry: false };
  await router.write({ kind: "rows", rows: [row] }, request);
  expect(sent?.epoch).toBe(7);
  return sent?.request;
}

it("a write rejected by a split counts as a retry only if an earlier attempt may have taken effect", async () => {
  expect(await sentToPart([false])).toMatchObject({ sequence: 1, retry: false });
  expect(await sentToPart([false, true])).toMatchObject({ sequence: 1, retry: true });
});
