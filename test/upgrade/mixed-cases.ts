/**
 * A case in which released and current nodes must behave alike in one cluster. `$d` stands for a device that only this
 * case uses, and `$g` for its parent path.
 *
 * The case is written through nodes of both versions. Then each node reads it, from the leader and from its own
 * replica. All results must be equal.
 */
export interface MixedCase {
  readonly name: string;
  readonly write: readonly string[];
  readonly read: readonly string[];
  /** The release that all members must run. The case is skipped while any member runs an earlier one. */
  readonly needs?: string;
  /** A change in which writes are accepted. Writes through an earlier release are compared only with each other. */
  readonly writesCorrected?: Correction;
  /** A change in the results for the same data. Results of an earlier release are compared only with each other. */
  readonly answersCorrected?: Correction;
}

export interface Correction {
  /** The first release with the current behavior. For an unreleased change, use the next release number. */
  readonly since: string;
  readonly reason: string;
}

const SERIES = ["SELECT * FROM $d", "SHOW TIMESERIES $d"];

export const MIXED_CASES: readonly MixedCase[] = [
  {
    name: "values of all types, nulls, overwrites and deletions",
    write: [
      "CREATE TIMESERIES $d.i INT32",
      "CREATE TIMESERIES $d.l INT64",
      "CREATE TIMESERIES $d.f FLOAT",
      "INSERT INTO $d(time, i, l, f, d, b, t) VALUES (1, 1, 9007199254740993, 0.1, 0.1, true, 'one'), (2, 2, 2, 2, 2, false, NULL)",
      "INSERT INTO $d(time, i, t) VALUES (1, 3, 'it''s \\u00e4\\n'), (-5, NULL, 'before 1970')",
      "INSERT INTO $d(time, d) VALUES (3, 1e300), (4, -0.0), (5, NaN)",
      "DELETE FROM $d.l WHERE time = 2",
    ],
    read: [...SERIES, "SELECT LAST * FROM $d", "SELECT d FROM $d WHERE i > 2 OR d < 3 ORDER BY TIME DESC LIMIT 2"],
  },
  {
    name: "single rows for series that exist, also after these got other types",
    write: [
      "CREATE TIMESERIES $d.f FLOAT",
      "INSERT INTO $d(time, f, d, b, t) VALUES (1, 0.1, 0.1, true, 'one')",
      "INSERT INTO $d(time, f, d, b, t) VALUES (2, 2, -0.0, false, '\\u00e4')",
      "INSERT INTO $d(time, f, d, b, t) VALUES (1, 0.3, 3, false, '')",
      "DELETE TIMESERIES $d.f",
      "CREATE TIMESERIES $d.f INT32",
      "INSERT INTO $d(time, f, d, b, t) VALUES (3, 4.5, 4, true, 'refused')",
      "INSERT INTO $d(time, f, d, b, t) VALUES (4, 5, 5, true, 'five')",
    ],
    read: SERIES,
  },
  {
    name: "series that are dropped and come back",
    write: [
      "INSERT INTO $d(time, s) VALUES (1, 'text')",
      "DELETE TIMESERIES $d.s",
      "INSERT INTO $d(time, s) VALUES (2, 2.5)",
      "CREATE TIMESERIES $d.s INT32",
      "INSERT INTO $d(time, s) VALUES (3, 'no number')",
    ],
    read: SERIES,
  },
  {
    name: "aggregates, windows and fills",
    write: ["INSERT INTO $d(time, v) VALUES (20, 3), (24, 5), (39, 9), (61, 11.5)"],
    read: [
      "SELECT count(v), sum(v), avg(v), min_value(v), max_value(v), first_value(v), last_value(v), min_time(v) FROM $d",
      "SELECT avg(v) FROM $d GROUP BY ([0, 80), 20ms)",
      "SELECT count(v) FROM $d GROUP BY ((0, 80], 20ms, 10ms)",
      "SELECT last_value(v) FROM $d GROUP BY ([20, 60), 5ms) FILL(ALL[previous])",
      "SELECT v FROM $d WHERE time = 30 FILL(double[linear])",
      "SELECT count(v) FROM $d GROUP BY LEVEL = 1",
      "SELECT v FROM $d ALIGN BY DEVICE",
    ],
  },
  {
    name: "several functions of series in several groups",
    write: [
      "INSERT INTO $d(time, x, y) VALUES (1, 1, 10), (12, 2, 20), (25, 3, 30)",
      "INSERT INTO $g.e(time, x, z) VALUES (2, 4, 'four'), (13, 5, 'five')",
      "INSERT INTO $g.f(time, y) VALUES (14, 60)",
    ],
    read: [
      "SELECT min_value(x), max_value(x), count(*) FROM $g.*",
      "SELECT sum(y), max_value(x), first_value(*) FROM $g.* GROUP BY ([0, 30), 10ms)",
      "SELECT avg(y), count(*), last_value(x) FROM $g.* GROUP BY ([0, 30), 10ms), LEVEL = 1",
      "SELECT max_value(y), min_value(x), count(*) FROM $g.* GROUP BY ([0, 30), 10ms) ALIGN BY DEVICE",
    ],
  },
  {
    name: "a fill from before the range",
    write: ["INSERT INTO $d(time, v) VALUES (20, 3), (24, 5), (39, 9)"],
    read: ["SELECT last_value(v) FROM $d GROUP BY ([27, 48), 5ms) FILL(ALL[previous])"],
  },
  {
    name: "lines between values",
    write: ["CREATE TIMESERIES $d.i INT32", "INSERT INTO $d(time, v, i) VALUES (7, 7, 10), (16, 16, 0)"],
    read: [
      "SELECT v, i FROM $d WHERE time = 8 FILL(ALL[linear])",
      "SELECT last_value(v), last_value(i) FROM $d GROUP BY ([7, 17), 1ms) FILL(ALL[linear])",
    ],
  },
  {
    name: "days and weeks",
    write: ["INSERT INTO $d(time, v) VALUES (2024-03-30T12:00:00+01:00, 1), (2024-04-01T00:30:00+02:00, 2)"],
    read: ["SELECT count(v) FROM $d GROUP BY ([2024-03-29, 2024-04-05), 1d)"],
  },
  {
    name: "values of another type than their series",
    write: [
      "INSERT INTO $d(time, t, b, n) VALUES (1, 'text', true, 1)",
      "INSERT INTO $d(time, t) VALUES (2, 5)",
      "INSERT INTO $d(time, t) VALUES (3, true)",
      "INSERT INTO $d(time, b) VALUES (4, 1)",
      "INSERT INTO $d(time, n) VALUES (5, 'text')",
      "INSERT INTO $d(time, n) VALUES (6, true)",
    ],
    read: SERIES,
  },
  {
    name: "long numbers",
    write: [
      "INSERT INTO $d(time, whole) VALUES (2, 9007199254740993)",
      "CREATE TIMESERIES $d.f FLOAT",
      "INSERT INTO $d(time, f) VALUES (3, 16777217)",
      "INSERT INTO $d(time, whole) VALUES (4, 271840880000000000000000)",
    ],
    read: SERIES,
  },
  {
    name: "times far away",
    write: ["INSERT INTO $d(time, v) VALUES (1700000000000000, 1)", "INSERT INTO $d(time, v) VALUES (1, 1)"],
    read: ["SELECT * FROM $d", "SELECT * FROM $d WHERE time < 1700000000000000000"],
    answersCorrected: { since: "0.7.0", reason: "a condition with a time in another unit is refused" },
  },
  {
    name: "a path that is a series and a device",
    write: [
      "INSERT INTO $d(time, s) VALUES (1, 1)",
      "CREATE TIMESERIES $d.s.t DOUBLE",
      "INSERT INTO $d.s(time, t, u) VALUES (1, 2, 3)",
    ],
    read: ["SELECT * FROM $d", "SELECT * FROM $d.s", "SHOW TIMESERIES $d"],
  },
  {
    name: "a storage group without series among the nodes",
    write: ["SET STORAGE GROUP TO $g"],
    read: ["COUNT NODES $g LEVEL=1"],
  },
  {
    name: "last points with names of their own",
    write: ["INSERT INTO $d(time, s, t) VALUES (1, 1, 'one'), (2, 2, 'two')"],
    read: ["SELECT LAST s AS x, s AS y, t FROM $d", "SELECT LAST * FROM $d"],
  },
  {
    name: "last points of several groups, whose names sessions and nodes may keep",
    write: [
      "INSERT INTO $d(time, s, t) VALUES (1, 0.25, 'one')",
      "INSERT INTO $g.e(time, s, b) VALUES (2, 1e21, true)",
      "INSERT INTO $g.f(time, s) VALUES (-3, NaN)",
      "CREATE TIMESERIES $g.f.empty INT64",
    ],
    read: ["SELECT LAST * FROM $g", "SELECT LAST * FROM $g WHERE time > 1", "SELECT LAST * FROM $g"],
  },
  {
    name: "a storage group's time to live",
    write: ["INSERT INTO $d(time, s) VALUES (1, 1), (9000000000000, 2)", "SET TTL TO $g 86400000"],
    read: ["SELECT * FROM $d", "SHOW TTL ON $g"],
  },
  {
    name: "a time to live for the storage groups below a path",
    write: ["CREATE DATABASE $g.one", "CREATE DATABASE $g.two", "SET TTL TO $g 86400000", "UNSET TTL TO $g.two"],
    read: ["SHOW TTL ON $g"],
  },
  {
    name: "times to live of devices, and settings of a storage group",
    write: [
      "CREATE DATABASE $g WITH TTL=86400000, TIME_PARTITION_INTERVAL=1000",
      "INSERT INTO $d(time, s) VALUES (1, 1)",
      "INSERT INTO $g.e.below(time, s) VALUES (1, 1)",
      "SET TTL TO $g.e.** INF",
    ],
    read: ["SELECT s FROM $g.**", "SHOW TTL ON $g", "SHOW DATABASES DETAILS $g"],
  },
  {
    name: "names with quotes, backslashes and line breaks in them",
    write: [
      `INSERT INTO $d(time, "a""b", "C:\\\\", "two\\nlines") VALUES (1, 2, 3, 4)`,
      `CREATE TIMESERIES $d."{""labels"": 1}".s INT32`,
      `DELETE TIMESERIES $d."C:\\\\"`,
    ],
    read: ["SELECT * FROM $d", `SELECT "a""b" FROM $d`, "SHOW TIMESERIES $d"],
  },
  {
    name: "columns and conditions that are computed",
    write: [
      "INSERT INTO $d(time, a, b) VALUES (1, 1, 10), (2, 2, NULL), (3, 3, 3)",
      "INSERT INTO $g.e(time, a, b) VALUES (2, 4, 1), (3, 5, 50)",
    ],
    read: [
      "SELECT a * 2 + b FROM $d",
      "SELECT avg(a) * 1.8 + 32, count(a * 2) FROM $g.* GROUP BY ([0, 4), 2ms)",
      "SELECT sum(a * 2) FROM $g.* GROUP BY ([0, 4), 2ms), LEVEL = 1",
      "SELECT a, b FROM $d WHERE a * 5 > b",
      "SELECT count(a) FROM $g.* WHERE $d.a * 5 > $g.e.b",
      "SELECT a, b FROM $g.* WHERE a > b ALIGN BY DEVICE",
      "SELECT sum(a) FROM $g.* WHERE NOT a > b ALIGN BY DEVICE",
    ],
  },
  {
    name: "aggregates that came later, and conditions on their values",
    write: [
      "INSERT INTO $d(time, a, b) VALUES (1, 1, 10), (2, -7, 10), (3, 3, 20), (6, 2, 5)",
      "INSERT INTO $g.e(time, a, b) VALUES (2, 4, 1), (5, 5, 50), (6, 5, 50)",
    ],
    read: [
      "SELECT stddev(a), extreme(a), mode(b), count_if(a > 1, 2) FROM $g.*",
      "SELECT extreme(a), avg(b) FROM $g.* GROUP BY ([0, 8), 2ms)",
      "SELECT stddev(a), mode(b) FROM $g.* GROUP BY ([0, 8), 4ms), LEVEL = 1",
      "SELECT extreme(a) FROM $g.* GROUP BY ([0, 8), 2ms) HAVING count(b) > 1 ALIGN BY DEVICE",
      "SELECT sum(a) FROM $d GROUP BY ([0, 8), 2ms) HAVING stddev(b) >= 0",
    ],
  },
  {
    name: "clauses for the rows of a result",
    write: [
      "INSERT INTO $d(time, a, b) VALUES (1, 1, 10), (2, NULL, 20), (3, 3, NULL), (6, 2, 5)",
      "INSERT INTO $g.e(time, a, b) VALUES (2, 4, 1), (5, 5, 50)",
    ],
    read: [
      "SELECT a, b FROM $d FILL(previous) WITHOUT NULL ANY ORDER BY a DESC, b LIMIT 2",
      "SELECT * FROM $g.* SLIMIT 1 SOFFSET 1 ALIGN BY DEVICE",
      "SELECT a FROM $g.* WHERE time = 3 FILL(7)",
      "SELECT last_value(a) FROM $g.* GROUP BY ([4, 10), 2ms) FILL(previous) ALIGN BY DEVICE",
      "SELECT LAST * FROM $g.* ORDER BY value DESC LIMIT 2",
    ],
  },
  {
    name: "points before a time",
    write: ["INSERT INTO $d(time, a) VALUES (1, 1), (5, 5), (9, 9)", "INSERT INTO $g.e(time, a) VALUES (2, 2)"],
    read: [
      "SELECT LAST a FROM $g.* WHERE time < 9",
      "SELECT a FROM $g.* WHERE time = 7 FILL(previous) ALIGN BY DEVICE",
      "SELECT a FROM $g.* WHERE time = 7 FILL(previousUntilLast)",
    ],
  },
  {
    name: "SELECT INTO",
    write: [
      "INSERT INTO $d(time, a, t) VALUES (1, 1, 'one'), (2, 2, NULL)",
      "SELECT a * 2, t INTO ALIGNED $g.e(twice, t) FROM $d",
    ],
    read: ["SELECT * FROM $g.e", "SHOW TIMESERIES $g.e"],
  },
  {
    name: "texts that read as times",
    write: ["INSERT INTO $d(time, t) VALUES (1, '2026-12-31'), (2, '2027-01-01T08:00:00+08:00')"],
    read: [...SERIES, "SELECT t FROM $d WHERE t > '2026-12-31'", "SELECT count(t) FROM $d WHERE t IN ('2026-12-31')"],
  },
  {
    name: "STRING, BLOB, DATE and TIMESTAMP",
    write: [
      "CREATE TIMESERIES $d.s STRING",
      "CREATE TIMESERIES $d.day DATE",
      "CREATE TIMESERIES $d.due TIMESTAMP",
      "INSERT INTO $d(time, s, day, due, raw) VALUES (1, 'b', '2026-12-31', '2026-12-31T00:00:00Z', X'FF00'), (2, 'a', NULL, 5, X'')",
    ],
    read: [...SERIES, "SELECT LAST * FROM $d", "SELECT min_value(s), max_value(day) FROM $d WHERE raw != X'00'"],
  },
  {
    name: "aliases, tags and attributes",
    write: [
      "CREATE TIMESERIES $d.s(heat) WITH DATATYPE=DOUBLE TAGS(hall='7') ATTRIBUTES(maker='x')",
      "CREATE ALIGNED TIMESERIES $g.e(s DOUBLE TAGS(hall='7'))",
      "INSERT INTO $d(time, heat) VALUES (1, 20.5)",
      "INSERT INTO $g.e(time, s) ALIGNED VALUES (1, 30)",
      "ALTER TIMESERIES $g.e.s UPSERT ALIAS=heat TAGS(hall='8')",
    ],
    read: [
      "SELECT heat FROM $g.*",
      "SELECT sum(s) FROM $g.* GROUP BY TAGS(hall)",
      "SHOW TIMESERIES DETAILS $g WHERE hall = '7'",
      "SHOW DEVICES DETAILS $g",
    ],
  },
  {
    name: "tags in paths",
    write: [
      "INSERT INTO $g.host:a(time, s) VALUES (1, 1), (2, 8)",
      "INSERT INTO $g.host:b(time, s) VALUES (1, 7), (2, 9)",
      "INSERT INTO $g.core:0.host:a(time, s) VALUES (2, 6), (3, 6)",
    ],
    read: ["SELECT sum(s) FROM $g.** GROUP BY TAGS(host)", "SELECT sum(s) FROM $g.** WHERE s > 5 GROUP BY TAGS(host)"],
  },
  {
    name: "rows of tag sets, which have the names and tags of their devices",
    write: ["c", "a", "d", "b"].map((host) => `INSERT INTO $g.rack:1.host:${host}(time, s) VALUES (1, 1), (2, 8)`),
    read: [
      "SELECT TAGS(host), s FROM $g.** ALIGN BY TAGS(rack)",
      "SELECT s FROM $g.** ORDER BY TIME DESC LIMIT 1 ALIGN BY TAGS(host)",
    ],
  },
  {
    name: "conditions and expressions over several devices",
    write: [
      "INSERT INTO $g.a(time, temp, kw) VALUES (1, 100, 1), (2, 20, 2), (3, 20, 3)",
      "INSERT INTO $g.b(time, temp, kw) VALUES (1, 20, 10), (2, 99, 20), (4, 20, 30)",
      "INSERT INTO $g.b.motor(time, rpm) VALUES (1, 7), (2, 8)",
    ],
    read: [
      "SELECT kw FROM $g.* WHERE temp > 95 LIMIT 5",
      "SELECT sum(kw) FROM $g.* WHERE temp > 95",
      "SELECT count(kw), sum(temp * kw) FROM $g.* WHERE temp > 95 GROUP BY LEVEL = 1",
      "SELECT count(kw) FROM $g.* WHERE temp > 95 GROUP BY LEVEL = 1",
      "SELECT duration(kw) FROM $g.* WHERE temp > 95 AND time < 9",
      "SELECT * FROM $g.* WHERE temp > 95",
      "SELECT temp * 2 + kw FROM $g.*",
    ],
    answersCorrected: { since: "0.7.0", reason: "a relative name means the same device throughout a statement" },
  },
  {
    name: "templates with nested series",
    write: [
      "CREATE TEMPLATE `$g` (speed INT32, GPS (lat FLOAT, lon FLOAT))",
      "SET TEMPLATE `$g` TO $d",
      "INSERT INTO $d.GPS(time, lat) VALUES (1, 1)",
    ],
    read: [...SERIES, "SHOW DEVICES DETAILS $d"],
  },
  {
    name: "held values, meters and comparisons between devices",
    write: [
      "INSERT INTO $d(time, v) VALUES (10, 8120), (20, 0), (30, 8121)",
      "INSERT INTO $g.e(time, v, w) VALUES (10, 1, 5), (25, 3, NULL)",
    ],
    read: [
      "SELECT consumption(v), increase(v), count(meter_defect(v)) FROM $g.* WHERE time < 40 ALIGN BY DEVICE",
      "SELECT max(locf(v)), duration(nullif(v, 0)) FROM $g.* WHERE time >= 15 AND time < 40 GROUP BY LEVEL = 1",
      "SELECT sum(coalesce(w, v)), max(moving_average(v, 15ms)), sum(sum(v)) OVER () FROM $g.* ALIGN BY DEVICE",
      "SELECT count(v) FROM $g.* GROUP BY v, LEVEL = 1",
    ],
  },
  {
    name: "device tags, widened series, names in quotes and deletions by value",
    write: [
      "CREATE ALIGNED TIMESERIES $d(i INT32, f FLOAT)",
      "INSERT INTO $d(time, i, f) VALUES (1, -127, 0.5), (2, 5, 1.5), (3, -127, 2.5)",
      'INSERT INTO $g."d 2"(time, i) VALUES (1, 1), (2, 2)',
      "ALTER DEVICE $d UPSERT TAGS(line='a')",
      "ALTER TIMESERIES $d.i SET DATA TYPE INT64",
      "ALTER TIMESERIES $d.f SET DATA TYPE DOUBLE",
      "INSERT INTO $d(time, i, f, later) VALUES (4, 3000000000, 0.1, 1)",
      "DELETE FROM $d.i WHERE i = -127",
      "DELETE FROM $g.d*.i WHERE time = 2",
    ],
    read: [...SERIES, "SELECT count(i) FROM $g.d*"],
  },
];
