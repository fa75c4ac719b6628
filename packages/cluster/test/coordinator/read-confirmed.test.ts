import { RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { readConfirmed } from "../../src/coordinator/read-confirmed.ts";
import type { RaftGroup } from "../../src/group/raft-group.ts";

/** Starts a read of three messages on a leader whose confirmation the test controls, and records what happens to it. */
function start(status: { readonly leaderReady: boolean; readonly applied: number; readonly commit: number }) {
  const notes: string[] = [];
  const confirmation = Promise.withResolvers<number>();
  const raft = {
    readIndex: () => confirmation.promise,
    status: () => status,
    whenApplied: () => Promise.resolve(),
  } as unknown as RaftGroup;
  const { signal } = new AbortController();
  const reading = readConfirmed(
    { raft, clock: systemClock, timeoutMs: HANG_LIMIT_MS, signal },
    async function* (ended) {
      ended.addEventListener("abort", () => notes.push("aborted"));
      try {
        for (const message of [1, 2, 3]) {
          notes.push(`made ${message}`);
          yield Uint8Array.of(message);
        }
      } finally {
        notes.push("ended");
      }
    },
  );
  return { notes, confirmation, reading };
}

/** Runs more event loop iterations than a read needs to start or end. */
async function turns(): Promise<void> {
  for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
}

it("starts a read during the confirmation, and returns its result afterward", async () => {
  const { notes, confirmation, reading } = start({ leaderReady: true, applied: 7, commit: 7 });
  let isHandedOut = false;
  void reading.then(() => (isHandedOut = true));
  await turns();
  expect(notes).toEqual(["made 1", "made 2"]);
  expect(isHandedOut).toBe(false);
  confirmation.resolve(7);
  expect(await Array.fromAsync(await reading)).toEqual([1, 2, 3].map((message) => Uint8Array.of(message)));
  expect(notes).toEqual(["made 1", "made 2", "made 3", "ended"]);
});

it("returns nothing when the leader is not confirmed, and ends the read", async () => {
  const { notes, confirmation, reading } = start({ leaderReady: true, applied: 7, commit: 7 });
  await turns();
  confirmation.reject(new RingtideError("NOT_LEADER", "another node leads"));
  await expect(reading).rejects.toMatchObject({ code: "NOT_LEADER" });
  await turns();
  expect(notes).toEqual(["made 1", "made 2", "aborted", "ended"]);
});

it("ends the read when its caller leaves before the first message", async () => {
  const { notes, confirmation, reading } = start({ leaderReady: true, applied: 7, commit: 7 });
  confirmation.resolve(7);
  await (await reading).return(undefined);
  expect(notes).toEqual(["made 1", "made 2", "ended"]);
});

it.each([
  ["has not applied all that is committed", { leaderReady: true, applied: 6, commit: 7 }],
  ["does not know yet what earlier leaders committed", { leaderReady: false, applied: 7, commit: 7 }],
])("delays the read while the leader %s", async (_, status) => {
  const { notes, confirmation, reading } = start(status);
  await turns();
  expect(notes).toEqual([]);
  confirmation.resolve(7);
  expect(await Array.fromAsync(await reading)).toHaveLength(3);
});
