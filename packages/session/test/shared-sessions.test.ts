import { type Clock, deferred, type RequestId } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { RequestTable } from "@ringtide/engine";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { Principal } from "../src/access/principal.ts";
import type { Rights } from "../src/access/rights.ts";
import { UserLimits } from "../src/access/user-limits.ts";
import { OpenSessions } from "../src/open-sessions.ts";
import { SharedSessions } from "../src/shared-sessions.ts";

const ANN: Principal = { name: "ann", credential: "c", from: "10.0.0.1:5000", endpoint: "http" };

/** Allows one session per user, and considers every session idle. */
function start(clock: Clock = systemClock): { readonly sessions: OpenSessions; readonly shared: SharedSessions } {
  const sessions = new OpenSessions({
    clock: systemClock,
    defaultZone: "UTC",
    maxSessions: 10,
    sessionTimeoutMs: -1,
    rights: { isCurrent: () => true } as unknown as Rights,
    limits: new UserLimits({ sessions: 1, statements: 0, bytes: 0 }),
  });
  const shared = new SharedSessions({
    clock,
    random: new SeededRandom(SEED),
    maxBytes: 2 ** 28,
    guard: { requireCurrent: () => undefined },
    open: (request) => sessions.open(request),
    existing: async () => new Map(),
    retryCause: () => undefined,
  });
  return { sessions, shared };
}

it("a slow write takes effect once, however many writes overtake it and even if its session expires", async () => {
  const { sessions, shared } = start();
  const table = new RequestTable();
  const apply = (request: RequestId): boolean => table.once(request, () => ({ ok: true, affected: 1 })).ok;
  const held = deferred<void>();
  const slow = shared.write(ANN, { bytes: 0 }, async ({ nextRequest }) => {
    const request = nextRequest();
    await held.promise;
    return apply(request);
  });
  sessions.closeIdle();
  expect(sessions.count).toBe(0);
  for (let i = 0; i < 3000; i++)
    expect(await shared.write(ANN, { bytes: 0 }, async ({ nextRequest }) => apply(nextRequest()))).toBe(true);
  held.resolve();
  expect([await slow, sessions.count, table.sessionCount]).toEqual([true, 1, 2]);
});

it("lets a write wait until the bytes of an earlier one are released, and refuses it after a time limit", async () => {
  const timers: (() => void)[] = [];
  const { shared } = start({
    ...systemClock,
    setTimer: (_, callback) => {
      timers.push(callback);
      return { cancel: () => undefined };
    },
  });
  const held = deferred<void>();
  const large = shared.write(ANN, { bytes: 2 ** 30 }, () => held.promise);
  const small = (): Promise<string> => shared.write(ANN, { bytes: 1 }, async () => "written");
  const refused = small();
  const waiting = small();
  expect(timers).toHaveLength(2);
  timers[0]?.();
  await expect(refused).rejects.toMatchObject({ code: "OVERLOADED" });
  held.resolve();
  await large;
  expect(await waiting).toBe("written");
});

it("does not let a large write wait for small ones to end", async () => {
  const { shared } = start();
  const held = deferred<void>();
  const small = shared.write(ANN, { bytes: 1 }, () => held.promise);
  expect(await shared.write(ANN, { bytes: 2 ** 30 }, async () => "written")).toBe("written");
  held.resolve();
  await small;
});

it("does not let a user's write wait for the memory that another user holds", async () => {
  const { shared } = start();
  const held = deferred<void>();
  const large = shared.write(ANN, { bytes: 2 ** 30 }, () => held.promise);
  expect(await shared.write({ ...ANN, name: "bob" }, { bytes: 1 }, async () => "written")).toBe("written");
  held.resolve();
  await large;
});
