import { systemClock } from "@ringtide/common/node";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { Principal } from "../src/access/principal.ts";
import type { Rights } from "../src/access/rights.ts";
import { UserLimits } from "../src/access/user-limits.ts";
import { OpenSessions } from "../src/open-sessions.ts";

const ANN: Principal = { name: "ann", credential: "c", from: "10.0.0.1:5000", endpoint: "iotdb" };

/** By default, allows one session per user. `current` lists the users who need not log in again. */
function openSessions(current: Set<string>, perUser = 1) {
  return new OpenSessions({
    clock: systemClock,
    defaultZone: "UTC",
    maxSessions: 10,
    sessionTimeoutMs: HANG_LIMIT_MS,
    rights: { isCurrent: ({ name }: Principal) => current.has(name) } as unknown as Rights,
    limits: new UserLimits({ sessions: perUser, statements: 0, bytes: 0 }),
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

it("a user who has filled the node with sessions does not keep another out", () => {
  const sessions = openSessions(new Set(["ann", "bob"]), 0);
  const open = (session: number, name: string) => sessions.open({ session, principal: { ...ANN, name }, zone: "" });
  for (let id = 1; id <= 10; id++) open(id, "ann");
  expect(() => open(11, "ann")).toThrow("10 sessions are open on this node, 10 of them for user ann");
  for (const id of [12, 13]) open(id, "bob");
  expect(() => open(14, "bob")).toThrow("12 sessions are open");
  for (const id of [1, 2, 3]) sessions.close(id);
  open(11, "ann");
});
