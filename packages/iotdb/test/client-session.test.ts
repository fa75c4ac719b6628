import { RingtideError } from "@ringtide/common";
import { systemClock, systemRandom } from "@ringtide/common/node";
import type { OpenRequest, Principal, SessionService } from "@ringtide/session";
import { expect, it } from "vitest";
import { ClientSession } from "../src/client-session.ts";

it("reopens an idle session for a user who changed the password earlier", () => {
  const opened = new Map<number, OpenRequest & { principal: Principal; id: number }>();
  const sessions = {
    open: (request: OpenRequest) => {
      const session = { ...request, id: request.session };
      opened.set(session.id, session);
      return session;
    },
    isOpen: (id: number) => opened.has(id),
    session: (id: number) => opened.get(id),
  } as unknown as SessionService;
  const principal = { name: "ann", credential: "old", from: "10.0.0.1:5000", endpoint: "iotdb" } as const;
  const client = new ClientSession({
    sessions,
    cluster: () => ({ precision: "ms" }),
    knowsLaterTypes: false,
    random: systemRandom,
    clock: systemClock,
    request: { principal, zone: "UTC", dialect: "iotdb-0.13" },
    gone: new AbortController().signal,
  });
  client.session.principal = { ...principal, credential: "new" };
  opened.clear(); // as idle sessions are closed
  expect(client.session.principal.credential).toBe("new");
});

it("retries a query for the current query_timeout_ms, which LOAD CONFIGURATION may have changed", async () => {
  const sessions = { queryTimeoutMs: 600_000, open: () => ({ id: 1 }), isOpen: () => true };
  const client = new ClientSession({
    sessions: sessions as unknown as SessionService,
    cluster: () => ({ precision: "ms" }),
    knowsLaterTypes: false,
    random: systemRandom,
    clock: systemClock,
    request: {
      principal: { name: "ann", credential: "", from: "", endpoint: "iotdb" },
      zone: "UTC",
      dialect: "iotdb-1",
    },
    gone: new AbortController().signal,
  });
  sessions.queryTimeoutMs = 50;
  const ask = () => Promise.reject(new RingtideError("NO_LEADER", "an election"));
  await expect(client.ask(0, ask)).rejects.toMatchObject({ code: "NO_LEADER" });
});
