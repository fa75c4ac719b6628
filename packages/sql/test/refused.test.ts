import { describe, expect, it } from "vitest";
import { parse } from "../src/index.ts";
import { errorOf, MS, syntaxOf } from "./helpers.ts";

/* Every administrative statement of IoTDB 0.12 to 2.0 is either supported or rejected by name. */

const DIALECTS = ["ringtide", "iotdb-0.12", "iotdb-0.13", "iotdb-1"] as const;
const lines = (text: string) => text.trim().split(/\s*\n\s*/);

/** Statements, by a word of the advice that they get. `|` follows the words that the error names. */
const REFUSED = {
  "SHOW FUNCTIONS": `CREATE FUNCTION| f AS 'a.B' USING URI 'x'
    drop function| f
    CREATE TEMPORARY FUNCTION| f AS "a.B"
    SHOW TEMPORARY FUNCTIONS|`,
  "continuous query": `CREATE TRIGGER| \`t-1\` BEFORE INSERT ON root.a.d.s AS 'a.B' WITH ('k'='v')
    CREATE STATELESS TRIGGER| t AFTER DELETE ON root.** AS 'a.B'
    DROP TRIGGER| t
    START TRIGGER| t
    STOP TRIGGER| t
    CREATE VIEW| root.v.d.s AS SELECT s FROM root.a.d
    ALTER VIEW| root.v.d.s RENAME TO root.v.d.t
    DELETE VIEW| root.v.**
    SHOW VIEW|`,
  "load-tsfile.sh": `LOAD| '/data/1.tsfile' sglevel=1, verify=true
    load| "/data" true 1`,
  "import-csv.sh": "LOAD TIMESERIES| 'a.csv' root.a",
  "backup.sh": `REMOVE| '1.tsfile'
    MOVE| "1.tsfile" "/tmp"
    UNLOAD| '1.tsfile' '/tmp'
    SETTLE| '/data/1.tsfile'`,
  "each node": `LOAD CONFIGURATION -GLOBAL|
    SET CONFIGURATION| "a"="b" ON 1
    SHOW ALL CONFIGURATION|`,
  "start-sync-client.sh": `CREATE PIPE| IF NOT EXISTS p WITH SINK ('ip'='x')
    CREATE PIPESINK| s AS IoTDB (ip='x', port=1)
    ALTER PIPE| p MODIFY SINK ()
    START PIPESERVER|
    STOP PIPE| p
    DROP PIPEPLUGIN| p
    SHOW PIPES| WHERE SINK USED BY p
    SHOW PIPESINKTYPE|
    SHOW PIPEPLUGINS|`,
  "synctool-helper.sh": `CREATE TOPIC| t WITH ('path'='root.**')
    DROP TOPIC| t
    SHOW TOPICS|
    SHOW SUBSCRIPTIONS| ON t
    SET ARCHIVING| TO root.a 2023-01-01 1000 '/tmp'
    CANCEL ARCHIVING| 1
    PAUSE ARCHIVING| 1
    RESUME ARCHIVING| 1
    SHOW ALL ARCHIVING|
    SET SQL_DIALECT=TABLE|
    SET SQL_DIALECT = TABLE|
    USE| plant
    CREATE TABLE| t (a STRING TAG)
    SHOW TABLES|`,
  "DELETE FROM": `DELETE PARTITION| root.a 0, 1
    SHOW TIMEPARTITION| WHERE DEVICE = root.a.d
    COUNT TIMESLOTID| WHERE REGIONID = 1`,
  nodetool: `SHOW DATA REGIONID| WHERE DATABASE = root.a
    SHOW SCHEMA SERIESSLOTID| WHERE DATABASE = root.a
    START REPAIR DATA| ON CLUSTER
    VERIFY CONNECTION| DETAILS`,
  "remove-node.sh": `MIGRATE REGION| 1 FROM 2 TO 3
    RECONSTRUCT REGION| 1, 2 ON 3
    EXTEND REGION| 1 TO 3
    REMOVE REGION| 1 FROM 3
    REMOVE DATANODE| 3
    REMOVE CONFIGNODE| 3`,
  WRITABLE: "SET SYSTEM TO ERROR|",
  INSERT: "UPDATE| root.a.d SET s = 1 WHERE time < 5",
  top_k: `CREATE INDEX| ON root.a.d.s WITH INDEX=PAA
    DROP INDEX| PAA ON root.a.d.s
    SELECT TOP| 2 s FROM root.a.d WHERE s LIKE (1, 2)`,
  "SHOW TIMESERIES": `DESCRIBE| root.a
    SHOW METADATA|`,
  "SET TTL": `SET SPACE QUOTA| devices=5 ON root.a
    SHOW THROTTLE QUOTA| ada`,
  export: `CREATE MODEL| m USING URI 'x'
    DROP MODEL| m
    SHOW MODELS|
    SHOW AINODES|
    CALL INFERENCE|(m, "SELECT s FROM root.a.d")`,
};

describe.each(DIALECTS)("in the dialect %s", (dialect) => {
  const options = { ...MS, syntax: syntaxOf(dialect) };

  it.each(Object.entries(REFUSED))("refusals name the statement, and point to %s", (advice, text) => {
    for (const line of lines(text)) {
      const { code, message } = errorOf(() => parse(line.replace("|", ""), options));
      const named = `line 1:1: ${line.split("|")[0]?.toUpperCase()} is not supported: `;
      expect([code, message.slice(0, named.length), message], line).toEqual([
        "UNSUPPORTED",
        named,
        expect.stringContaining(advice),
      ]);
    }
  });

  it.each([
    ["SELECT s FROM root.a.d WHERE s LIKE (1, 2)", "top_k"],
    ["SELECT s FROM root.a.d WHERE s CONTAIN (1, 2) WITH TOLERANCE 1", "top_k"],
    ["SELECT s FROM root.a.d WHERE s LIKE 'a#%' ESCAPE '#'", "backslash"],
    ["ALTER USER ada RENAME TO eve", "Create a new user"],
    ["ALTER TIMESERIES root.a.d.s SET DATA TYPE TEXT", "INTO"],
    ["GRANT WATERMARK_EMBEDDING TO ada, eve", "as they were written"],
    ["GRANT USE_PIPE ON root.** TO USER ada", "USE_PIPE"],
  ])("%s is refused", (sql, advice) => {
    const { code, message } = errorOf(() => parse(sql, options));
    expect([code, message]).toEqual(["UNSUPPORTED", expect.stringContaining(advice)]);
  });

  it.each([
    ["CREATE DATABASE root.a WITH TTL=5 data_region_group_num=2", { ttlMs: 5, settings: { DATA_REGION_GROUP_NUM: 2 } }],
    ["SET STORAGE GROUP TO root.a WITH TTL=5", { kind: "createStorageGroup", ttlMs: 5 }],
    ["ALTER STORAGE GROUP root.a WITH TTL=5", { kind: "alterStorageGroup" }],
    ["SET TTL TO root.a 9223372036854775807", { ttlMs: Number.MAX_SAFE_INTEGER }],
    ["SHOW STORAGE GROUP DETAILS root.*", { hasDetails: true }],
    ["SHOW FLUSH TASK INFO", { what: "closes" }],
    ["SHOW MERGE;", { what: "compactions" }],
    ["SHOW LOCK INFO root.a.*", { what: "locks" }],
    ["SHOW DATA REGIONS OF DATABASE root.a, root.b ON NODEID 1, 2", { isSchema: false, nodes: [1, 2] }],
    ["SHOW SCHEMA REGIONS", { isSchema: true }],
    ["SHOW QUERY PROCESSLIST OFFSET 1 LIMIT 2", { kind: "showAllQueries", offset: 1, limit: 2 }],
    ["KILL ALL QUERIES", { kind: "killQueries", id: undefined }],
    ['KILL QUERY "a_1"', { kind: "killQueries", id: "a_1" }],
    ["CLEAR SCHEMA CACHE ON LOCAL", { kind: "clearCache" }],
    ["LOAD CONFIGURATION ON LOCAL", { kind: "loadConfiguration" }],
    ["SETTLE root.a", { kind: "merge" }],
    ["export schema '/tmp/a b'", { kind: "exportSchema", directory: "/tmp/a b" }],
    ["CREATE SNAPSHOT FOR SCHEMA", { kind: "snapshotSchema" }],
    ["set sql_dialect=tree", { kind: "useTreeModel" }],
    ["DEBUG SELECT s FROM root.a.d", { kind: "select" }],
    ["EXPLAIN ANALYZE VERBOSE SELECT s * 2 FROM root.a.d", { kind: "explain", analyze: true }],
    [
      "GRANT SYSTEM, SECURITY ON root.** TO USER ada",
      { privileges: expect.arrayContaining(["MAINTAIN", "CREATE_USER"]) },
    ],
  ])("%s is understood", (sql, expected) => {
    expect(parse(sql, options)).toMatchObject(expected);
  });
});

it("cluster-wide privileges cannot be granted on a subtree", () => {
  for (const sql of ["GRANT SYSTEM ON root.a.** TO USER ada", "GRANT USER ada PRIVILEGES READ, 'security' ON root.a"])
    expect(errorOf(() => parse(sql, MS)).code, sql).toBe("ACCESS_INVALID");
});

it("a mistake in a supported statement is not reported as unsupported", () => {
  for (const sql of ["SELECT top FROM", "LOAD", "SHOW PIPELINE", "UPDATED x", "ALTER USER ada SET"])
    expect(errorOf(() => parse(sql, MS)).code, sql).toBe("SQL_SYNTAX");
  for (const settings of ["TTL=0", "SIZE=1", "DATA_REPLICATION_FACTOR=4294967296", "__proto__=1"])
    expect(errorOf(() => parse(`CREATE DATABASE root.a WITH ${settings}`, MS)).code, settings).toBe("SQL_SEMANTIC");
});

it("a refusal shows no password of a pipe", () => {
  expect(errorOf(() => parse("CREATE PIPE p WITH SINK ('password'='secret')", MS)).message).not.toContain("secret");
});

it.each([
  ["SHOW TABLES", "UNSUPPORTED"],
  ["SELECT * FROM root.a.b JOIN root.a.c ON b.s = c.s", "SQL_SYNTAX"],
  ["select p.flow from pumps p left join assets a using (pump)", "SQL_SYNTAX"],
])("points from %s to ringtide tables", (sql, code) => {
  const error = { code, message: expect.stringContaining("`ringtide tables`") };
  expect(() => parse(sql, { precision: "ms", zone: "UTC" })).toThrow(expect.objectContaining(error));
});
