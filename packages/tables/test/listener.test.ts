/* The limits of connections, with real sockets, timers that the test fires, and a source of numbered rows. */
import { once } from "node:events";
import { connect } from "node:net";
import { setImmediate } from "node:timers/promises";
import { type Clock, nullLogger } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { eventually } from "@ringtide/testkit/testing";
import pg from "pg";
import { expect, onTestFinished, test } from "vitest";
import { SqlError } from "../src/base/errors.ts";
import type { Login } from "../src/base/executor.ts";
import { listen } from "../src/connection/listener.ts";
import { message, valueFields } from "../src/protocol/messages.ts";

const TIMEOUT_MS = 300_000;
const dataRow = (values: Buffer[]): Buffer => message("D", valueFields(values));
const WIDE_PART = Buffer.concat([dataRow([Buffer.from("first")]), dataRow([Buffer.alloc(15 * 2 ** 20)])]);

/** `TABLE small` has 10 rows, and `TABLE endless` never ends. Other queries wait until they are canceled. */
async function start(maxConnections = 10) {
  const state = { running: 0, rows: 0, notices: 0, attempts: 0, logins: 0, columnName: "n" };
  const timers = new Set<{ ms: number; callback: () => void }>();
  const clock: Clock = {
    ...systemClock,
    setTimer(ms, callback) {
      const timer = { ms, callback };
      timers.add(timer);
      return { cancel: () => timers.delete(timer) };
    },
  };
  const columns = () => [{ name: state.columnName, typeOid: 25, typeSize: -1, typeModifier: -1 }];
  const login: Login = {
    notices: [],
    describe: async () => ({ parameterTypes: [], columns: columns() }),
    async *execute({ sql }, signal) {
      state.running++;
      try {
        yield { kind: "columns", columns: columns() };
        if (sql.includes("huge")) yield { kind: "rows", bytes: dataRow([Buffer.alloc(2 ** 26)]) };
        if (sql.includes("wide")) yield { kind: "rows", bytes: WIDE_PART };
        while (sql.includes("noisy") && ++state.notices < 10_000) yield { kind: "notice", text: "x".repeat(20_000) };
        if (!/small|endless/.test(sql)) await once(signal, "abort");
        for (let row = 0; row < 10 || sql.includes("endless"); row++) {
          signal.throwIfAborted();
          state.rows++;
          yield { kind: "rows", bytes: dataRow([Buffer.from(`${row}`.padEnd(20_000))]) };
        }
      } finally {
        state.running--;
      }
    },
    async close() {
      state.logins--;
    },
  };
  const logIn = async (_user: string, password: string): Promise<Login> => {
    state.attempts++;
    if (password !== "secret") throw new SqlError("28P01", "wrong password");
    state.logins++;
    return login;
  };
  const address = { host: "127.0.0.1", port: 0, tls: undefined };
  const listener = await listen(
    { ...address, maxConnections, timeoutMs: TIMEOUT_MS, logIn, logger: nullLogger },
    clock,
  );
  onTestFinished(() => listener.close());
  const fire = async (ms: number): Promise<void> => {
    await eventually(`a timer of ${ms} ms is set`, () => [...timers].some((timer) => timer.ms === ms));
    for (const timer of [...timers]) if (timer.ms === ms && timers.delete(timer)) timer.callback();
  };
  return { state, fire, port: listener.port };
}

async function open(port: number, config: pg.ClientConfig = {}): Promise<pg.Client> {
  const client = new pg.Client({
    host: "127.0.0.1",
    port,
    user: "ann",
    password: "secret",
    database: "ringtide",
    ...config,
  });
  await client.on("error", () => undefined).connect();
  return client;
}

const failure = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => "no error",
    (error: pg.DatabaseError) => `${error.code} ${error.message}`,
  );

test("a small result releases its engine before it is fetched, and does not expire", async () => {
  const { state, port, fire } = await start();
  const client = await open(port);
  await client.query("BEGIN; DECLARE c CURSOR FOR TABLE small; FETCH 1 FROM c");
  await eventually("the query has ended", () => state.running === 0);
  await fire(60_000);
  expect((await client.query("FETCH ALL FROM c")).rowCount).toBe(9);
});

test.each([
  [60_000, /^57014.*not read for 60 s/],
  [TIMEOUT_MS, /^57014.*--timeout/],
])("an unread cursor releases its engine after %d ms, and then fails", async (ms, expected) => {
  const { state, port, fire } = await start();
  const client = await open(port);
  await client.query("BEGIN; DECLARE c CURSOR FOR TABLE endless; FETCH 1 FROM c");
  await fire(ms);
  await eventually("the query has ended", () => state.running === 0);
  expect(state.rows).toBeLessThan(30);
  expect(await failure(client.query("FETCH ALL FROM c"))).toMatch(expected);
});

test("a client that stops reading stops the query", async () => {
  const { state, port, fire } = await start();
  const client = await open(port);
  client.connection.stream.pause();
  const outcome = failure(client.query("TABLE endless"));
  await eventually("no more rows are produced", async () => {
    const before = state.rows;
    for (let turn = 0; turn < 100; turn++) await setImmediate();
    return before > 0 && state.rows === before;
  });
  await fire(60_000);
  await eventually("the query has ended", () => state.running === 0);
  client.connection.stream.resume();
  expect(await outcome).toMatch(/^57014/);
});

test("connections share one limit on their buffers, which spares those that hold little", async () => {
  const { port } = await start();
  const [first, second, modest] = await Promise.all([open(port), open(port), open(port)]);
  const cursor = (id: number): string =>
    `DECLARE c${id} CURSOR WITH HOLD FOR SELECT wide FROM small; FETCH 1 FROM c${id}`;
  for (let id = 0; id < 16; id++) await first.query(cursor(id));
  await second.query(cursor(0));
  expect(await failure(second.query(cursor(1)))).toMatch(/^53200.*all connections/);
  const long = { name: "long", text: `SELECT '${"x".repeat(1_000_000)}' FROM small` };
  expect(await failure(second.query(long))).toMatch(/^53200/);
  expect((await modest.query(long)).rowCount).toBe(10);
  await first.query("CLOSE ALL");
  await second.query(cursor(1));
});

test("notices wait for the client as rows do", async () => {
  const { state, port } = await start();
  const client = await open(port);
  const notice = once(client, "notice");
  void failure(client.query("TABLE noisy"));
  await notice;
  expect(state.notices).toBeLessThan(1000);
  client.connection.stream.destroy();
});

test("a timeout, a cancellation with the right key, and a disconnect each end a statement", async () => {
  const { state, port, fire } = await start(1);
  const client = await open(port, { options: "-c statement_timeout=2s" });
  const { processID, secretKey } = client as unknown as { processID: number; secretKey: number };
  const cancel = async (key: number): Promise<void> => {
    await eventually("the query runs", () => state.running === 1);
    const request = Buffer.from(Int32Array.of(16, 80_877_102, processID, key).buffer).swap32();
    await once(connect(port, "127.0.0.1").end(request), "close");
  };
  const timedOut = failure(client.query("TABLE slow"));
  await cancel(secretKey + 1);
  await fire(2000);
  expect(await timedOut).toMatch(/^57014.*statement_timeout/);
  const canceled = failure(client.query("TABLE slow"));
  await cancel(secretKey);
  expect(await canceled).toMatch(/^57014.*request/);
  expect(await failure(open(port))).toMatch(/^53300.*--max-connections/);
  const abandoned = failure(client.query("TABLE slow"));
  await eventually("the query runs", () => state.running === 1);
  client.connection.stream.destroy();
  await abandoned;
  await eventually("everything is released", () => state.running + state.logins === 0);
});

test("three wrong passwords delay the next login of that user only", async () => {
  const { state, port, fire } = await start();
  for (const password of "abc") expect(await failure(open(port, { password }))).toMatch(/^28P01/);
  const delayed = open(port);
  await open(port, { user: "bob" });
  expect(state.attempts).toBe(4);
  await fire(250);
  await delayed;
});

test("a connection that does not log in is closed", async () => {
  const { port, fire } = await start();
  const received = connect(port, "127.0.0.1").toArray();
  await fire(60_000);
  expect(String(await received)).toContain("the login did not finish");
});

test("a prepared statement fails when its columns have changed", async () => {
  const { state, port } = await start();
  const client = await open(port);
  await client.query({ name: "s", text: "TABLE small" });
  state.columnName = "other";
  expect(await failure(client.query({ name: "s", text: "TABLE small" }))).toMatch(/^0A000 cached plan/);
});

test("writes, settings without effect, and statements beyond the limits are refused", async () => {
  const client = await open((await start()).port);
  const refused = {
    "25006": [
      "DROP TABLE t",
      "SELECT 1 INTO t",
      "WITH d AS (DELETE FROM t) SELECT 1",
      "COPY t FROM STDIN",
      "EXPLAIN (ANALYZE) UPDATE t SET a = 1",
    ],
    "0A000": ["ATTACH 'x'", "COPY (TABLE t) TO 'x'", "FETCH PRIOR FROM c", "SET TRANSACTION SNAPSHOT '1'"],
    "22023": [
      "SET DateStyle = German",
      "SET TIME ZONE '+05:30'",
      "SET TIME ZONE BST",
      "SET ROLE bob",
      "BEGIN ISOLATION LEVEL SERIALIZABLE",
    ],
    "54000": [
      "SELECT huge FROM small",
      Array.from({ length: 5 }, (_, index) => `SET custom.s${index} = '${"x".repeat(4000)}'`).join(";"),
      `BEGIN; SAVEPOINT ${"s".repeat(1000)}`,
      `BEGIN; ${"SAVEPOINT s;".repeat(1001)}`,
      Array.from({ length: 65 }, (_, index) => `DECLARE c${index} CURSOR WITH HOLD FOR TABLE small`).join(";"),
    ],
  };
  for (const [code, statements] of Object.entries(refused)) {
    for (const sql of statements) {
      expect(await failure(client.query(sql)), sql).toMatch(code);
      await client.query("ROLLBACK");
    }
  }
  expect(await failure(client.query(" ".repeat(2 ** 20)))).toMatch(/^08P01/);
});
