/**
 * Pins the messages and status codes that IoTDB clients look for. Each case runs a statement on a simulated node, so a
 * change to the code that throws the error cannot lose its translation unnoticed.
 */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: SELECT INTO has placeholders of this form.
import { asRingtideError } from "@ringtide/common";
import { type DialectName, SessionService, type SessionServiceOptions } from "@ringtide/session";
import { SimCluster } from "@ringtide/testkit";
import { beforeAll, expect, it } from "vitest";
import { Statuses } from "../src/status.ts";

const cluster = new SimCluster({ seed: 1, nodes: 1, flags: { default_replica_num: "1" } });
let sessions: SessionService;
let sessionId = 0;

function execute(sql: string, dialect: DialectName, user = "root") {
  const session = sessions.open({ session: ++sessionId, principal: principalOf(user), zone: "UTC", dialect });
  const { signal } = new AbortController();
  const request = { sql, statementId: 1, numbering: undefined, timeoutMs: 0, consistency: undefined, signal };
  const run = async () => {
    const result = await sessions.execute(session, request);
    if (result.kind === "rows") await Array.fromAsync(result.rows.batches);
  };
  return cluster.runFor(run(), 60_000);
}

function principalOf(name: string) {
  const credential = cluster.node(0).node?.cluster.metaState.access.credentialOf(name);
  return { ...sessions.ownSession().principal, name, ...(credential !== undefined && { credential }) };
}

/** The status code and message of a statement that fails, with `…` in place of Ringtide's own message. */
async function statusOf(sql: string, dialect: DialectName, user?: string): Promise<string> {
  const error = await execute(sql, dialect, user).then(() => new Error("no error"), asRingtideError);
  const { code, message } = new Statuses(dialect).of(error);
  return `${code} ${message?.replace(error.message, "…")}`;
}

beforeAll(async () => {
  await cluster.form();
  const { node, machine, config } = cluster.node(0);
  // The node does not expose its own service, and the client library cannot choose a dialect.
  sessions = new SessionService({
    ...config,
    ...machine.process,
    cluster: node?.cluster,
    precision: "ms",
    schemaExportDirectory: "/exports",
    defaultZone: "UTC",
    defaultConsistency: "strong",
    allQueriesMemoryBytes: 4 * config.queryMemoryBytes,
    writesInFlightBytes: 2 ** 28,
    maxSessions: 1000,
    perUser: { sessions: 0, statements: 0, bytes: 0 },
    passwords: { credentialOf: async (password: string) => password },
    audit: () => undefined,
  } as unknown as SessionServiceOptions);
  for (const sql of [
    "CREATE TIMESERIES root.a.d.s(nick) WITH DATATYPE=INT32 TAGS(k=v) ATTRIBUTES(note=n)",
    "CREATE TIMESERIES root.a.e.s WITH DATATYPE=INT32",
    "INSERT INTO root.a.d(time, s, t) VALUES (1, 1, 1)",
    "INSERT INTO root.a.e(time, s) VALUES (1, 1)",
    "CREATE SCHEMA TEMPLATE used (s INT32)",
    "CREATE SCHEMA TEMPLATE idle (s INT32)",
    "SET SCHEMA TEMPLATE used TO root.f",
    "INSERT INTO root.f.d(time, s) VALUES (1, 1)",
    "CREATE CQ taken RESAMPLE EVERY 1d BEGIN SELECT s INTO root.c.d(s) FROM root.a.d END",
    "CREATE USER anna 'password'",
  ])
    await execute(sql, "ringtide");
});

const query = (resample: string, body = "SELECT s INTO root.b.d(s) FROM root.a.d") =>
  `CREATE CQ q ${resample} BEGIN ${body} END`;
const TAGS = "SELECT count(s) FROM root.a.** GROUP BY TAGS(k)";
const NO_MATCH =
  "select into: the correspondence between the placeholder and the raw time series could not be established.";
const PATH_COUNT = "select into: the number of source paths and the number of target paths should be the same.";
const SAME_TARGET = "select into: target paths in into clause should be different.";
const TAG_LIMIT = "Limit or slimit are not supported yet in GROUP BY TAGS";

/** A statement, the sentence in front of Ringtide's message, and the dialect if it is not `iotdb-1`. */
const SEMANTIC: readonly (readonly [sql: string, sentence: string, dialect?: DialectName])[] = [
  [
    "SELECT s, count(s) FROM root.a.d",
    "Common queries and aggregated queries are not allowed to appear at the same time.",
  ],
  ["SELECT nope(s) FROM root.a.d", "Failed to reflect UDF instance, because UDF NOPE has not been registered."],
  [
    "SELECT 1 + last(s) FROM root.a.d",
    "Failed to reflect UDF instance, because UDF LAST has not been registered.",
    "iotdb-0.13",
  ],
  [`SELECT ${"f".repeat(41)}(s) FROM root.a.d`, ""],
  ["SELECT * AS x FROM root.a.d", "alias 'x' can only be matched with one time series."],
  [
    "SELECT * FROM root.a.d SLIMIT 1 SOFFSET 5",
    "The value of SOFFSET (5) is equal to or exceeds the number of sequences (2) that can actually be returned.",
    "iotdb-0.13",
  ],
  [
    "SELECT s FROM root.a.d WITHOUT NULL ANY (t)",
    "The without null columns don't match the columns queried.If has alias, please use the alias.",
    "iotdb-0.13",
  ],
  ...["LIMIT", "OFFSET", "SLIMIT", "SOFFSET"].map(
    (clause) => [`SELECT s FROM root.a.d ${clause} 1.5`, `Out of range. ${clause} <N>: N should be Int32.`] as const,
  ),
  ["SELECT count(s) FROM root.a.d GROUP BY LEVEL = 1.5", ""],
  [
    "DELETE FROM root.a.d.s WHERE time < 1 OR time > 5",
    "For delete statement, where clause can only contain atomic expressions.",
  ],
  [
    "SELECT count(s) INTO root.b.d.s FROM root.a.d",
    "select into: aggregation queries are not supported.",
    "iotdb-0.13",
  ],
  [
    "SELECT count(s) INTO root.b.d(s) FROM root.a.d GROUP BY TAGS(k)",
    "select into: GROUP BY TAGS clause are not supported.",
  ],
  ["SELECT s INTO root.b.d(s) FROM root.a.d SLIMIT 1", "select into: slimit clauses are not supported."],
  [
    "SELECT s INTO root.b.d.s FROM root.a.d ORDER BY TIME DESC",
    "select into: order by time desc clauses are not supported.",
    "iotdb-0.13",
  ],
  [
    "SELECT s INTO x FROM root.a.d, root.a.e",
    "select into: the number of prefix paths in the from clause should be 1.",
  ],
  ["SELECT s INTO x, y FROM root.a.d", PATH_COUNT, "iotdb-0.13"],
  ["SELECT * INTO x FROM root.a.d", PATH_COUNT, "ringtide"],
  [
    "SELECT s INTO root.b.d(x, y) FROM root.a.d",
    "select into: the number of source columns and the number of target paths should be the same.",
  ],
  [
    "SELECT s INTO root.b.d(x) FROM root.a.* ALIGN BY DEVICE",
    "select into: the number of source devices and the number of target devices should be the same.",
  ],
  ["SELECT s, t INTO root.b.d(x, x) FROM root.a.d", SAME_TARGET],
  ["SELECT s, s INTO root.a.d(s, nick) FROM root.a.e", SAME_TARGET, "ringtide"],
  [
    "SELECT s, t INTO root.b.d(x), ALIGNED root.b.d(y) FROM root.a.d",
    "select into: alignment property must be the same for the same device.",
  ],
  ["SELECT s, t INTO root.b.d(::, x) FROM root.a.d", NO_MATCH],
  ["SELECT s, t INTO root.b.::(::), root.c.::(::) FROM root.a.d", NO_MATCH],
  ["SELECT * INTO root.b.d(::), root.b.e(::) FROM root.a.*", NO_MATCH],
  [
    "SELECT s + 1 INTO root.b.d(::) FROM root.a.d",
    "select into: placeholders can only be used in raw time series data queries.",
  ],
  [
    "SELECT s INTO root.::.d(s) FROM root.a.d",
    "select into: placeholder `::` can only be used at the end of the path.",
  ],
  [
    "SELECT s INTO root.b.${x}(s) FROM root.a.d",
    "the x of ${x} should be an integer. select into: the i of ${i} should be an integer.",
  ],
  [
    "SELECT s INTO root.b.${9}.s FROM root.a.d",
    "the x of ${x} should be greater than 0 and equal to or less than <level> or the length of queried path prefix.",
  ],
  [
    "SELECT s INTO root.b.${9}(s) FROM root.a.d",
    "select into: the i of ${i} should be greater than 0 and equal to or less than the length of queried path prefix.",
  ],
  [query(""), "CQ: At least one of the parameters `every_interval` and `group_by_interval` needs to be specified."],
  [
    query("RESAMPLE EVERY 5ms"),
    "CQ: Every interval [5] should not be lower than the `continuous_query_minimum_every_interval` [1000] configured.",
  ],
  [query("RESAMPLE EVERY 1h RANGE 0h"), "CQ: The start time offset should be greater than 0."],
  [query("RESAMPLE EVERY 1h RANGE 1h, 2h"), "CQ: The start time offset should be greater than end time offset."],
  [query("RESAMPLE EVERY 2h RANGE 1h"), "CQ: The start time offset should be greater than or equal to every interval."],
  [query("RESAMPLE EVERY 1h", "SELECT s FROM root.a.d"), "CQ: The query body misses an INTO clause."],
  [
    query("", "SELECT count(s) INTO root.b.d(s) FROM root.a.d GROUP BY ([0, 9), 1h)"),
    "CQ: Specifying time range in GROUP BY TIME clause is prohibited.",
  ],
  [
    query("RESAMPLE EVERY 1h", "SELECT s INTO root.b.d(s) FROM root.a.d WHERE time > 1"),
    "CQ: Specifying time filters in the query body is prohibited.",
  ],
  [
    query("", "SELECT count(s), avg(s) INTO x, y FROM root.a.d GROUP BY time(1h)"),
    "CQ: CQ currently does not support multiple result columns.",
    "iotdb-0.13",
  ],
  [
    query("", "SELECT count(s) INTO x FROM root.a.d GROUP BY time(1h), LEVEL = 5"),
    "CQ: Level should not exceed the <from_prefix> length.",
    "iotdb-0.13",
  ],
  ["SHOW TIMESERIES root.** WHERE DATATYPE = wide", "unsupported datatype: wide"],
  [
    "SELECT count(s) FROM root.a.** WHERE s > 1 GROUP BY TAGS(k)",
    "Only time filters are supported in GROUP BY TAGS query",
  ],
  [`${TAGS} ALIGN BY DEVICE`, "GROUP BY TAGS does not support align by device now."],
  [`${TAGS} HAVING count(s) > 1`, "Having clause is not supported yet in GROUP BY TAGS query"],
  [`${TAGS} LIMIT 1`, TAG_LIMIT],
  [`${TAGS} SLIMIT 1`, TAG_LIMIT],
  [`${TAGS} SOFFSET 1`, TAG_LIMIT],
  [`${TAGS} ORDER BY count(s)`, ""],
  ["SELECT count(s) FROM root.a.** GROUP BY TAGS(k, k)", "duplicated key in GROUP BY TAGS: k"],
  ["SELECT count(s) AS k FROM root.a.** GROUP BY TAGS(k)", "Output column is duplicated with the tag key: k"],
  [
    "SELECT count(s + 1) FROM root.a.** GROUP BY TAGS(k)",
    "An expression can't be used in group by tag. It will be supported in the future.",
  ],
  // A quoted string in these statements might be a password, so the sentence must not repeat it either.
  [
    "EXPLAIN ANALYZE VERBOSE SELECT count(s) FROM root.a.** GROUP BY TAGS('secret', 'secret')",
    "duplicated key in GROUP BY TAGS: ***",
  ],
  ["EXPLAIN ANALYZE VERBOSE SELECT 'x', secret(s) FROM root.a.d", ""],
];

it.each(SEMANTIC.map(([sql, sentence, dialect = "iotdb-1"]) => ({ sql, sentence, dialect })))(
  "puts IoTDB's sentence in front of the error of $sql",
  async ({ sql, sentence, dialect }) => {
    const start = `${dialect === "iotdb-1" ? 701 : 401} Error occurred while parsing SQL to physical plan:`;
    expect(await statusOf(sql, dialect)).toBe([start, sentence, "…"].filter((part) => part !== "").join(" "));
  },
);

const deadband = (settings: string, problem: string) =>
  [
    `CREATE TIMESERIES root.a.d.x WITH DATATYPE=INT32, LOSS=SDT${settings}`,
    318,
    303,
    `SDT compression ${problem}. Failed to create timeseries for path root.a.d.x`,
  ] as const;

/** A statement, its status codes before and since IoTDB 1.0, and the whole message. */
const REPLACED: readonly (readonly [
  sql: string,
  earlier: number | undefined,
  later: number | undefined,
  message: string,
])[] = [
  ["CREATE TIMESERIES root.a.d.s WITH DATATYPE=INT32", 300, 503, "Path [root.a.d.s] already exist"],
  ["CREATE TIMESERIES root.a.d.nick WITH DATATYPE=INT32", 300, 503, "Path [root.a.d.nick] already exist"],
  [
    "CREATE TIMESERIES root.a.d.x(nick) WITH DATATYPE=INT32",
    299,
    505,
    "Alias [nick] for Path [root.a.d.x] already exist",
  ],
  ["CREATE TIMESERIES root.a.d.x WITH DATATYPE=TEXT, ENCODING=RLE", 303, 507, "encoding RLE does not support TEXT"],
  ["ALTER TIMESERIES root.a.d.s SET x=1", 303, 507, "TimeSeries [root.a.d.s] does not have tag/attribute [x]."],
  [
    "ALTER TIMESERIES root.a.d.s RENAME k TO note",
    303,
    507,
    "TimeSeries [root.a.d.s] already has a tag/attribute named [note].",
  ],
  ["ALTER TIMESERIES root.a.d.s ADD TAGS k=1", 303, 507, "TimeSeries [root.a.d.s] already has the tag [k]."],
  [
    "ALTER TIMESERIES root.a.d.s ADD ATTRIBUTES note=1",
    303,
    507,
    "TimeSeries [root.a.d.s] already has the attribute [note].",
  ],
  ["SHOW TIMESERIES root.a WHERE x=1", 303, undefined, "The key x is not a tag. …"],
  deadband("", "deviation is required"),
  deadband(", COMPDEV=x", "deviation formatting error"),
  deadband(", COMPDEV=-1", "deviation cannot be negative"),
  deadband(", COMPDEV=1, COMPMINTIME=x", "minimum time formatting error"),
  deadband(", COMPDEV=1, COMPMINTIME=-1", "minimum time cannot be negative"),
  deadband(", COMPDEV=1, COMPMAXTIME=x", "maximum time formatting error"),
  deadband(", COMPDEV=1, COMPMAXTIME=-1", "maximum time cannot be negative"),
  deadband(
    ", COMPDEV=1, COMPMINTIME=2, COMPMAXTIME=1",
    "maximum time needs to be greater than compression minimum time",
  ),
  [
    "CREATE CQ taken RESAMPLE EVERY 1d BEGIN SELECT s INTO root.c.e(s) FROM root.a.d END",
    300,
    1402,
    "CQ taken has already been created.",
  ],
  ["DROP CQ q", 300, 1400, "CQ q doesn't exist."],
  ["DROP SCHEMA TEMPLATE x", 321, 512, "Undefined template name: x"],
  ["SHOW NODES IN SCHEMA TEMPLATE x", 321, 512, "Undefined template name: x"],
  ["CREATE SCHEMA TEMPLATE idle (s INT32)", 303, 507, "Duplicated template name: idle"],
  ["DROP SCHEMA TEMPLATE used", 303, 507, "Template [used] has been set on MTree, cannot be dropped now."],
  ["SET SCHEMA TEMPLATE idle TO root.f.e", 303, 507, "Template already exists on root.f"],
  ["UNSET SCHEMA TEMPLATE idle FROM root.f", 324, 513, "Template idle is not set on path root.f"],
  ["ALTER SCHEMA TEMPLATE idle ADD (s INT32)", 303, 527, "Measurement s already exist in schemaengine template idle"],
  [
    "ALTER SCHEMA TEMPLATE idle ADD (x INT32, x INT32)",
    303,
    527,
    "Duplicated measurement [x] in device template alter request",
  ],
  // The name of the measurement, "s", stays in front of this sentence, because its pattern is not anchored.
  [
    "CREATE SCHEMA TEMPLATE x (s INT32, s INT32)",
    303,
    701,
    "sMeasurement under template is not allowed to have the same measurement name",
  ],
  ["CREATE TIMESERIES OF SCHEMA TEMPLATE ON root.a.d", 303, 507, "Path [root.a.d] has not been set any template."],
  ["UNSET SCHEMA TEMPLATE used FROM root.f", 326, 515, "Template is in use on root.f.d"],
  ["CREATE TIMESERIES OF SCHEMA TEMPLATE ON root.f.d", undefined, 515, "Template is in use on root.f.d"],
  [
    "DEACTIVATE SCHEMA TEMPLATE idle FROM root.f.d",
    324,
    513,
    "Device Template idle is not set on any prefix path of root.f.d",
  ],
  [
    "DEACTIVATE SCHEMA TEMPLATE used FROM root.f.e",
    303,
    524,
    "Target Device Template is not activated on any path matched by given path pattern",
  ],
  [
    "SET SCHEMA TEMPLATE idle TO root.a.d",
    327,
    516,
    "Cannot set device template [idle] to path [root.a.d] since there's timeseries under path [root.a.d].",
  ],
  [
    "CREATE TIMESERIES root.f.e.s WITH DATATYPE=INT32",
    327,
    516,
    "Cannot create timeseries [root.f.e.s] since device template [used] already set on path [root.f].",
  ],
];

it.each(REPLACED)("answers %s with IoTDB's status", async (sql, earlier, later, message) => {
  if (earlier !== undefined) expect(await statusOf(sql, "iotdb-0.13")).toBe(`${earlier} ${message}`);
  if (later !== undefined) expect(await statusOf(sql, "iotdb-1")).toBe(`${later} ${message}`);
});

it("names the privilege that a user is missing", async () => {
  expect(await statusOf("DELETE TIMESERIES root.a.d.s", "iotdb-1", "anna")).toBe(
    "803 No permissions for this operation, please add privilege DELETE_TIMESERIES",
  );
});

it("separates IoTDB's sentence from a denial that names no privilege", async () => {
  expect(await statusOf("EXPORT SCHEMA '/elsewhere'", "iotdb-0.13")).toBe("602 No permissions for this operation, …");
});
