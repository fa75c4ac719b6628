/* A client that sends protocol messages as they are, and conversations for it. */
import { connect } from "node:net";

const int32 = (...values: number[]): Buffer => Buffer.from(Int32Array.from(values).buffer).swap32();
const int16 = (...values: number[]): Buffer => Buffer.from(Int16Array.from(values).buffer).swap16();

export function frame(type: string, ...fields: (string | Buffer)[]): Buffer {
  const body = Buffer.concat(fields.map((field) => (typeof field === "string" ? Buffer.from(`${field}\0`) : field)));
  return Buffer.concat([Buffer.from(type), int32(body.length + 4), body]);
}

export const startup = (database: string, version = 0x3_0000, settings: Record<string, string> = {}): Buffer =>
  frame("", int32(version), "user", "root", "database", database, ...Object.entries(settings).flat(), "");
export const LOGIN = [startup("ringtide"), frame("p", "root")];
const SYNC = frame("S");
export const queries = (...texts: string[]): Buffer[] => texts.map((text) => frame("Q", text));
const parse = (sql: string, name = ""): Buffer => frame("P", name, sql, int16(0));
const execute = (portal = "", rows = 0): Buffer => frame("E", portal, int32(rows));
const run = (sql: string, values: string[] = [], format = 0): Buffer[] => [
  parse(sql),
  bind("", "", values, format),
  frame("D", "P"),
  execute(),
  SYNC,
];

function bind(portal = "", statement = "", values: string[] = [], format = 0): Buffer {
  const parameters = values.flatMap((value) => [int32(value.length), Buffer.from(value)]);
  return frame("B", portal, statement, int16(0, values.length), ...parameters, int16(1, format));
}

/** Sends the messages and Terminate. Returns the responses, without notices and the wording of errors. */
export async function converse(port: number, messages: readonly Buffer[]): Promise<string[]> {
  const socket = connect(port, "127.0.0.1");
  socket.write(Buffer.concat([...messages, frame("X")]));
  const responses: string[] = [];
  for (
    let rest = Buffer.concat(await socket.toArray());
    rest.length >= 5;
    rest = rest.subarray(1 + rest.readUInt32BE(1))
  ) {
    const type = rest.toString("latin1", 0, 1);
    const body = rest.toString("latin1", 5, 1 + rest.readUInt32BE(1));
    if (type === "E") responses.push(`E ${body.split("\0").filter((field) => /^[SCP]/.test(field))}`);
    else if (type !== "N") responses.push(`${type} ${JSON.stringify(body)}`);
  }
  return responses;
}

export const FILES = { "t.csv": "n\n1\n2\n3\n4\n" };
const ROWS = "SELECT n::int4 AS n FROM files.t ORDER BY 1";
const ABOVE = "SELECT n::int4 AS n FROM files.t WHERE n > $1::int4 ORDER BY 1";
const TEXTS = `SELECT 'a"b,;\\\t\né' AS "x,y", '' AS e, NULL::text AS z, n::int4 AS n FROM files.t ORDER BY 4`;
const ZONE = "SHOW timezone";

export const CONVERSATIONS: Readonly<Record<string, readonly Buffer[]>> = {
  "simple queries": queries("", " ; -- c", `SELECT 1;; /* ; /* ; */ */ ${ROWS}; SELECT 2 AS "a;"`, `${ROWS} LIMIT 0`),
  "positions of errors": queries(
    "/* é😀 */ SELEC 1",
    "SELECT 'a",
    "/* 😀 */ SELECT n FROM files.t WHERE ORDER",
    "BEGIN x",
    "COPY (SELECT n FROM files.t WHERE ORDER) TO STDOUT",
    "SHOW",
    "EXPLAIN nothing",
  ),
  settings: queries(
    "SET TIME ZONE 'europe/berlin'",
    ZONE,
    "RESET ALL",
    "SET statement_timeout = 120000; SHOW statement_timeout",
    `SET search_path = files, "A b"; SHOW search_path; SELECT current_schema(); SELECT max(n) FROM t`,
    "SET application_name TO $x$;'$x$",
    "SET nothing = 1",
    "SET timezone = 'Mars'",
    "SET timezone = 'Asia/Kolkata'; SHOW nothing",
    ZONE,
    "DISCARD ALL",
    "SHOW TRANSACTION ISOLATION LEVEL",
    "SELECT current_user, current_setting('a.b', true)",
  ),
  "settings without an effect here": queries(
    "SET work_mem = '1.5GB'; SET enable_seqscan TO no; SET random_page_cost = 1.10; SET synchronous_commit = true",
    "SHOW work_mem; SHOW enable_seqscan; SHOW random_page_cost; SHOW synchronous_commit",
    "SET ssl_renegotiation_limit = 0; SET default_with_oids = false; SET row_security = off; SET xmloption = content",
    "SET ssl_renegotiation_limit = 1",
    "SET work_mem = 1",
    "SET work_mem = '1s'",
    "SET enable_seqscan = perhaps",
    "SET plan_cache_mode = fast",
    "SET max_connections = 5",
    "RESET work_mem; SHOW work_mem",
  ),
  "custom settings": queries(
    "SELECT current_setting('app.tenant', true)",
    "BEGIN; SET app.tenant = 'A b'; SET LOCAL App.Shift = 3; SELECT current_setting('app.shift'); COMMIT",
    "SELECT current_setting('app.tenant') FROM files.t",
    "RESET app.tenant; SHOW app.tenant",
  ),
  "the order of dates": queries(
    "SET DateStyle = DMY",
    "SET DateStyle = ISO",
    "SHOW DateStyle",
    "SET DateStyle = 'dmy, ymd'",
  ),
  "isolation levels": queries(
    "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; SHOW transaction_isolation; COMMIT",
    "SHOW transaction_isolation",
    "BEGIN; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SHOW transaction_isolation; ROLLBACK",
    "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL REPEATABLE READ",
    "BEGIN; SHOW transaction_isolation; COMMIT",
    "BEGIN ISOLATION LEVEL READ COMMITTED; SHOW transaction_isolation; SHOW default_transaction_isolation; COMMIT",
  ),
  "offsets as time zones": ["-3", "'+02:00'", "'GMT-05:00'", "'Asia/Kolkata'"].flatMap((zone) =>
    queries(`BEGIN; SET LOCAL TIME ZONE ${zone}; SELECT to_timestamp(n) FROM files.t; END`),
  ),
  set_config: [
    ...run("SELECT set_config('TimeZone', $1, false)", ["Asia/Tokyo"]),
    ...queries("SELECT pg_catalog.set_config('timezone', 'UTC', true) AS a, current_setting('timezone')", ZONE),
  ],
  transactions: queries(
    "COMMIT",
    "START TRANSACTION READ ONLY",
    "SET timezone = 'Asia/Tokyo'",
    "SET LOCAL timezone = 'Europe/Rome'",
    "END",
    "BEGIN; RESET timezone",
    "DISCARD ALL",
    "SELECT 1",
    "",
    "COMMIT",
    ZONE,
  ),
  savepoints: queries(
    "SAVEPOINT a",
    "BEGIN; SAVEPOINT a; SET application_name = a; SAVEPOINT b; SET application_name = b",
    "RELEASE c",
    "RELEASE b",
    "ROLLBACK TO b",
    "ROLLBACK TO SAVEPOINT a",
    "RELEASE a",
    "ROLLBACK TO b",
    "ABORT",
  ),
  cursors: queries(
    `DECLARE c CURSOR FOR ${ROWS}`,
    `BEGIN; DECLARE c NO SCROLL CURSOR FOR ${ROWS}; DECLARE h CURSOR WITH HOLD FOR ${ROWS}`,
    "FETCH c; FETCH FORWARD 2 FROM c; FETCH ALL IN c; FETCH c",
    "COMMIT",
    "FETCH c",
    "FETCH 3 h",
    "CLOSE h",
    "CLOSE h",
    "CLOSE ALL; UNLISTEN *",
  ),
  "a cursor with a parameter": [
    ...queries("BEGIN"),
    ...run(`DECLARE c CURSOR FOR ${ABOVE}`, ["1"]),
    frame("D", "Pc"),
    ...run("FETCH 2 FROM c", [], 1),
    ...run("FETCH 2 FROM c", [], 1),
    ...run("ROLLBACK"),
  ],
  "extended queries": [
    ...run(""),
    ...run("SELECT 1", [], 1),
    ...run(ABOVE, ["2"], 1),
    ...run("SELECT 1; SELECT 2"),
    ...run(ABOVE),
    ...run(ZONE),
  ],
  "prepared statements": [
    parse(ABOVE, "s"),
    frame("D", "Ss"),
    frame("H"),
    bind("", "s", ["3"]),
    execute(),
    parse(ROWS, "s"),
    execute(),
    SYNC,
    frame("C", "Ss"),
    frame("C", "Px"),
    bind("", "s"),
    SYNC,
    parse("BEGIN", "b"),
    frame("D", "Sb"),
    SYNC,
    ...queries("DEALLOCATE b", "DEALLOCATE b", "DEALLOCATE ALL"),
  ],
  "row limits": [
    ...queries("BEGIN"),
    parse(ROWS),
    bind("a"),
    bind("b"),
    execute("a", 2),
    execute("b", 3),
    SYNC,
    execute("a", 2),
    execute("a", 2),
    execute("b", 3),
    execute("b"),
    SYNC,
    ...queries("COMMIT"),
    execute("a"),
    SYNC,
  ],
  COPY: [
    ...["", "CSV HEADER", "(FORMAT 'csv', DELIMITER ';', HEADER false)", "DELIMITER ','", "(FORMAT binary)"].flatMap(
      (options) => queries(`COPY (${TEXTS}) TO STDOUT ${options}`),
    ),
    ...run(`COPY (${ROWS} LIMIT 0) TO STDOUT (FORMAT binary)`),
  ],
};
