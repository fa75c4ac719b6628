import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";

/* Sends more queries at once than a node runs, with the default settings. */
const SQL = "SELECT s FROM root.sg.d";
/** A statement so long that it takes nearly all memory for waiting queries. */
const LONG_SQL = SQL.padEnd(1_000_000);
/** A query that works for a second or more before its only row. */
const SLOW_SQL = "SELECT count(s) FROM root.sg.d GROUP BY ([0, 10000000), 1ms) OFFSET 9999999";
/** More queries than a node runs at once. */
const MANY = 16;
/** Limit for what takes a fraction of a second on a free machine. */
const WAIT_MS = 10_000;

let state: LocalClusterState | undefined;
const sessions: Session[] = [];

/** Opens a session that does not repeat requests, unless `retryTimeoutMs` is given. */
async function impatient(retryTimeoutMs = 1): Promise<Session> {
  const session = await connect({ addresses: rpcAddresses(state as LocalClusterState), retryTimeoutMs });
  sessions.push(session);
  return session;
}

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
  const writer = await impatient(30_000);
  await writer.execute("INSERT INTO root.sg.d(time, s) VALUES (1, 1)");
});

afterAll(async () => {
  await Promise.all(sessions.map((session) => session.close()));
  await endTestCluster(state);
});

async function rowsOf(session: Session, sql: string): Promise<number> {
  return (await (await session.execute(sql)).toArray()).length;
}

it("900 queries of one session wait for their turns, and another session's only one comes between them", async () => {
  const [many, other] = [await impatient(), await impatient()];
  let answered = 0;
  const all = Array.from({ length: 900 }, async () => {
    const rows = await rowsOf(many, SQL);
    answered += rows;
  });
  expect(await rowsOf(other, SQL)).toBe(1);
  expect(answered).toBeLessThan(450);
  await Promise.all(all);
  expect(answered).toBe(900);
});

it("what would hold too much memory while it waits is refused with a time to come back, which the library heeds", async () => {
  const [busy, hasty, patient] = [await impatient(), await impatient(), await impatient(30_000)];
  const working = Promise.allSettled(Array.from({ length: MANY }, () => rowsOf(busy, SLOW_SQL)));
  const hasAll = async () => expect(await rowsOf(hasty, "SHOW QUERY PROCESSLIST")).toBe(MANY);
  await vi.waitFor(hasAll, WAIT_MS);
  const ask = (session: Session) => Array.from({ length: 12 }, () => rowsOf(session, LONG_SQL));
  const refused: unknown[] = [];
  const hastyAnswers = ask(hasty).map((answer) => answer.catch((error: unknown) => refused.push(error)));
  const patientAnswers = Promise.all(ask(patient));
  // One long statement may wait, of either session.
  await vi.waitFor(() => expect(refused.length).toBeGreaterThanOrEqual(11), WAIT_MS);
  await busy.close();
  await Promise.all([working, ...hastyAnswers]);
  for (const error of refused)
    expect(error).toMatchObject({ code: "OVERLOADED", details: { retryAfterMs: expect.any(Number) } });
  expect(await patientAnswers).toEqual(new Array(12).fill(1));
});
