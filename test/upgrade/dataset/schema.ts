import type { Step } from "./odd.ts";

/*
 * Data that releases store since 0.3.0: aliases, tags, attributes, templates, the newer types, TTLs on any path, and
 * the new privileges. Each stage writes some, so it ends up in compacted files, in uncompacted files, and only in the
 * log.
 */

export const SCHEMA_MERGED: readonly Step[] = [
  "CREATE TIMESERIES root.tagged.d1.s(heat) WITH DATATYPE=DOUBLE TAGS(hall='7', unit='°C') ATTRIBUTES(maker='x')",
  "CREATE TIMESERIES root.tagged.d1.band WITH DATATYPE=FLOAT, LOSS=SDT, COMPDEV=0.5, COMPMINTIME=2, COMPMAXTIME=1000",
  "CREATE ALIGNED TIMESERIES root.tagged.d2(s(warmth) DOUBLE MAX_POINT_NUMBER=2 TAGS(hall='8'), n INT32)",
  "INSERT INTO root.tagged.d1(time, heat, band) VALUES (1, 20.5, 1), (2, 21.5, 1.25)",
  "INSERT INTO root.tagged.d2(time, s, n) ALIGNED VALUES (1, 30, 1), (2, 31, 2)",
  "CREATE SCHEMA TEMPLATE meter (power FLOAT ENCODING=GORILLA, energy INT64, state TEXT)",
  "CREATE SCHEMA TEMPLATE unused ALIGNED (a INT32, b BOOLEAN)",
  "SET SCHEMA TEMPLATE meter TO root.grid",
  "INSERT INTO root.grid.m1(time, energy) VALUES (1, 7)",
  "CREATE TIMESERIES root.later.d.string STRING",
  "CREATE TIMESERIES root.later.d.day DATE",
  "CREATE TIMESERIES root.later.d.due TIMESTAMP",
  "INSERT INTO root.later.d(time, string, day, due, raw) VALUES (1, 'b', '2026-12-31', 5, X'FF00'), (2, '', NULL, -1, X'')",
  `INSERT INTO root.later.names(time, "a""b", "C:\\\\", "two\\nlines") VALUES (1, 2, 3, 4)`,
  "CREATE USER planner 'secret'",
  "GRANT USER planner PRIVILEGES UPDATE_TEMPLATE, APPLY_TEMPLATE, EXPORT ON root",
];

export const SCHEMA_FILES: readonly Step[] = [
  "ALTER TIMESERIES root.tagged.d1.band UPSERT ALIAS=tolerance TAGS(hall='7') ATTRIBUTES(note='added later')",
  "ALTER SCHEMA TEMPLATE meter ADD (phase INT32)",
  "CREATE TIMESERIES OF SCHEMA TEMPLATE ON root.grid.m2",
  "INSERT INTO root.later.d(time, string, day, due, raw) VALUES (3, '水', '1999-01-02', 7, X'CAFE')",
  "CREATE DATABASE root.expiring WITH TTL=315360000000, TIME_PARTITION_INTERVAL=3600000",
  "SET TTL TO root.expiring.kept.** INF",
  "INSERT INTO root.expiring.d(time, s) VALUES (1, 1), (6000000000000, 2)",
  "INSERT INTO root.expiring.kept.d(time, s) VALUES (1, 1), (6000000000000, 2)",
];

export const SCHEMA_TAIL: readonly Step[] = [
  "ALTER TIMESERIES root.tagged.d2.s SET hall='9'",
  "CREATE TIMESERIES root.tagged.d3.s(heat) WITH DATATYPE=DOUBLE TAGS(hall='7')",
  // Single rows of existing series have their own kind of log entry.
  "INSERT INTO root.tagged.d3(time, s) VALUES (1, 40)",
  "INSERT INTO root.tagged.d3(time, s) VALUES (2, 41)",
  "INSERT INTO root.grid.m3(time, power, phase) VALUES (1, 1.5, 3)",
  "INSERT INTO root.later.d(time, string, day, due, raw) VALUES (4, 'log', '2000-02-29', 8, X'00')",
];

/** Their results are recorded together with those of `readOdd`. */
export const SCHEMA_QUERIES: readonly string[] = [
  "SHOW TIMESERIES DETAILS root.tagged",
  "SHOW DEVICES DETAILS",
  "SHOW TIMESERIES WHERE hall = '7'",
  "SELECT heat FROM root.tagged.*",
  "SELECT sum(s) FROM root.tagged.* GROUP BY TAGS(hall)",
  "SHOW SCHEMA TEMPLATES",
  "SHOW NODES IN SCHEMA TEMPLATE meter",
  "SHOW NODES IN SCHEMA TEMPLATE unused",
  "SHOW PATHS SET SCHEMA TEMPLATE meter",
  "SHOW PATHS USING SCHEMA TEMPLATE meter",
  "LIST PRIVILEGES USER planner",
];
