import { systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { Principal } from "../src/access/principal.ts";
import type { Rights } from "../src/access/rights.ts";
import { UserLimits } from "../src/access/user-limits.ts";
import { OpenSessions } from "../src/open-sessions.ts";

const ANN: Principal = { name: "ann", credential: "c", from: "10.0.0.1:5000", endpoint: "iotdb" };

/** Allows one session per user. `current` lists the users who need not log in again. */
function openSessions(current: Set<string>) {
  return new OpenSessions({
    clock: systemClock,
    defaultZone: "UTC",
    maxSessions: 10,
    sessionTimeoutMs: HANG_LIMIT_MS,
    rights: { isCurrent: ({ name }: Principal) => current.has(name) } as unknown as Rights,
    limits: new UserLimits({ sessions: 1, statements: 0, bytes: 0 }),
  });
}

const unknown = expect.objectContaining({ code: "SESSION_UNKNOWN" }) as Error;

it("the session of a dropped user can be closed, and is released", () => {
  const current = new Set(["ann"]);
  const sessions = openSessions(current);
  sessions.open({ session: 1, principal: ANN, zone: "" });
  current.clear();
  sessions.close(1);
  expect(sessions.count).toBe(0);
  expect(() => sessions.close(1)).toThrow(unknown);
  current.add("ann");
  sessions.open({ session: 2, principal: ANN, zone: "" });
});

it("a user who was dropped after login cannot open a session", () => {
  const sessions = openSessions(new Set());
  expect(() => sessions.open({ session: 1, principal: ANN, zone: "" })).toThrow(unknown);
  expect(sessions.count).toBe(0);
});
