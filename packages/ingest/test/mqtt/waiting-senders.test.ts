import { expect, it } from "vitest";
import type { Sender } from "../../src/mqtt/message.ts";
import { WaitingSenders } from "../../src/mqtt/waiting-senders.ts";

const TIMEOUT_MS = 5000;
const STEP_MS = 100;
const WRITE_MS = 1000;
const END_MS = 60_000;

function newSender(from: string): Sender {
  return { from, proceed: () => undefined, fail: () => undefined };
}

/** Serves one sender per step. All senders but `patient` reconnect after their timeout. */
function overload(senders: number): { readonly usefulShare: number; readonly longestPatientWaitMs: number } {
  const waiting = new WaitingSenders();
  const sinceMs = new Map<Sender, number>();
  const join = (sender: Sender, nowMs: number): void => {
    sinceMs.set(sender, nowMs);
    waiting.add(sender, nowMs);
  };
  const patient = newSender("patient");
  join(patient, 0);
  let useful = 0;
  let longestPatientWaitMs = 0;
  for (let nowMs = 0; nowMs < END_MS; nowMs += STEP_MS) {
    for (let i = 0; i < (senders * STEP_MS) / TIMEOUT_MS && sinceMs.size < senders; i++) join(newSender(""), nowMs);
    for (const [sender, since] of sinceMs) {
      if (sender === patient || nowMs - since < TIMEOUT_MS) continue;
      waiting.leave(sender, nowMs);
      join(sender, nowMs);
    }
    const [next = patient] = waiting.inTurn(nowMs);
    const waitedMs = nowMs - (sinceMs.get(next) ?? 0);
    if (next === patient || waitedMs + WRITE_MS < TIMEOUT_MS) useful++;
    longestPatientWaitMs = Math.max(longestPatientWaitMs, nowMs - (sinceMs.get(patient) ?? 0));
    waiting.remove(next);
    join(next, nowMs);
  }
  return { usefulShare: useful / (END_MS / STEP_MS), longestPatientWaitMs };
}

it.each([100, 500])("serves %i senders before they time out, and starves none that keeps waiting", (senders) => {
  const { usefulShare, longestPatientWaitMs } = overload(senders);
  expect(usefulShare).toBeGreaterThan(0.8);
  expect(longestPatientWaitMs).toBeLessThan(2 * TIMEOUT_MS);
});

it.each([
  ["too short for a timeout", 400],
  ["so long that the node would disconnect those that it passes over", 21_000],
])("keeps the order of arrival if a sender leaves after a wait that is %s", (_, waitMs) => {
  const waiting = new WaitingSenders();
  const [leaving, oldest, newest] = ["leaving", "oldest", "newest"].map(newSender) as [Sender, Sender, Sender];
  waiting.add(leaving, 0);
  waiting.add(oldest, 0);
  waiting.add(newest, waitMs);
  waiting.leave(leaving, waitMs);
  expect([...waiting.inTurn(waitMs)]).toEqual([oldest, newest]);
});

it("serves a sender that has timed out and closed its connection last", () => {
  const waiting = new WaitingSenders();
  const [gone, connected] = ["gone", "connected"].map(newSender) as [Sender, Sender];
  waiting.add(gone, 0);
  waiting.noteHangUp(gone, TIMEOUT_MS);
  waiting.add(connected, 2 * TIMEOUT_MS);
  expect([...new Set(waiting.inTurn(2 * TIMEOUT_MS))]).toEqual([connected, gone]);
});
