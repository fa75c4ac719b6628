import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { checksSpeed, eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/* Sends more concurrent queries than a node with default settings runs. */
const SQL = "SELECT s FROM root.sg.d";
/** A statement so long that it takes nearly all memory for waiting queries. */
const LONG_SQL = SQL.padEnd(1_000_000);
const SLOW_COLUMNS = Array.from({ length: 50 }, (_, i) => `count(s) + ${i}`).join(", ");
/** A query that needs far longer for its only row than the test lets it run. */
const SLOW_SQL = `SELECT ${SLOW_COLUMNS} FROM root.sg.d GROUP BY ([0, 10000000), 1ms) OFFSET 9999999`;
/** More queries than a node runs concurrently. */
const MANY = 16;

let state: LocalClusterState | undefined;
const sessions: Session[] = [];

/** Opens a session that does not retry, unless `retryTimeoutMs` is given. */
async function impatient(retryTimeoutMs = 1): Promise<Session> {
  const session = await connect({ addresses: rpcAddresses(state as LocalClusterState), retryTimeoutMs });
  sessions.push(session);
  return session;
}

beforeAll(async () => {
  state = await sharedCluster({ nodes: 1 });
  const writer = await impatient(HANG_LIMIT_MS);
  await writer.execute("INSERT INTO root.sg.d(time, s) VALUES (1, 1)");
});

afterAll(() => Promise.all(sessions.map((session) => session.close())));

async function rowsOf(session: Session, sql: string): Promise<number> {
  return (await (await session.execute(sql)).toArray()).length;
}

it("900 queries of one session are queued, and a query of another session overtakes them", async () => {
  const [many, other] = [await impatient(), await impatient()];
  let answered = 0;
  const all = Array.from({ length: 900 }, async () => {
    const rows = await rowsOf(many, SQL);
    answered += rows;
  });
  expect(await rowsOf(other, SQL)).toBe(1);
  // Depends on when the node reads from each connection.
  if (checksSpeed) expect(answered).toBeLessThan(450);
  await Promise.all(all);
  expect(answered).toBe(900);
});

it("queries that exceed the queue's memory are rejected with a retry delay, which the client obeys", async () => {
  const [busy, hasty, patient] = [await impatient(), await impatient(), await impatient(HANG_LIMIT_MS)];
  const working = Promise.allSettled(Array.from({ length: MANY }, () => rowsOf(busy, SLOW_SQL)));
  await expect.poll(() => rowsOf(hasty, "SHOW QUERY PROCESSLIST")).toBe(MANY);
  const ask = (session: Session) => Array.from({ length: 12 }, () => rowsOf(session, LONG_SQL));
  const refused: unknown[] = [];
  const hastyAnswers = ask(hasty).map((answer) => answer.catch((error: unknown) => refused.push(error)));
  const patientAnswers = Promise.all(ask(patient));
  // The queue has memory for one long statement, from either session.
  await eventually("eleven statements are refused", () => refused.length >= 11);
  await busy.close();
  await Promise.all([working, ...hastyAnswers]);
  for (const error of refused)
    expect(error).toMatchObject({ code: "OVERLOADED", details: { retryAfterMs: expect.any(Number) } });
  expect(await patientAnswers).toEqual(new Array(12).fill(1));
});
