import { describe, expect, it } from "vitest";
import { OWN_SYNTAX, parse, type Syntax } from "../src/index.ts";

const HOUR = 3_600_000n;
const BODY = "BEGIN SELECT avg(s) INTO mean FROM root.a.* GROUP BY time(1h) END";

function read(sql: string, schedules: Syntax["schedules"] = "own") {
  return parse(sql, { precision: "ms", zone: "+01:00", syntax: { ...OWN_SYNTAX, schedules } });
}

describe("continuous queries", () => {
  it.each([
    ["own", "", 1n, 1n, 0n],
    ["own", "RESAMPLE EVERY 1h FOR 3h", 1n, 3n, 0n],
    ["own", "RESAMPLE EVERY 2h", 2n, 2n, 0n],
    ["earlier", "RESAMPLE EVERY 2h", 2n, 1n, 0n],
    ["earlier", "RESAMPLE EVERY 3h FOR 2h", 3n, 2n, 0n],
    ["later", "RESAMPLE EVERY 2h", 2n, 2n, 0n],
    ["later", "RESAMPLE RANGE 4h, 2h", 1n, 4n, 2n],
  ] as const)("%s: %s", (schedules, resample, every, start, end) => {
    expect(read(`CREATE CQ q ${resample} ${BODY}`, schedules)).toMatchObject({
      every: { ticks: every * HOUR },
      startBefore: { ticks: start * HOUR },
      endBefore: { ticks: end * HOUR },
    });
  });

  it.each([
    ["own", { kind: "ticks", value: BigInt(Date.parse("2018-01-01T00:00+01:00")) }, false],
    ["earlier", { kind: "now", offset: 0n }, true],
    ["later", { kind: "ticks", value: 0n }, false],
  ] as const)("have the boundary of their release: %s", (schedules, boundary, boundaryBeginsRange) => {
    expect(read(`CREATE CONTINUOUS QUERY q ${BODY}`, schedules)).toMatchObject({ boundary, boundaryBeginsRange });
  });

  it("allow expressions in their body, and series named like their keywords", () => {
    const sql = `CREATE CONTINUOUS QUERY begin RESAMPLE EVERY 1m BOUNDARY now() - 1s TIMEOUT POLICY DISCARD
      BEGIN SELECT range *2, every INTO root.b.d(x, y) FROM root.a.d WHERE end > 1 END;`;
    expect(read(sql)).toMatchObject({
      name: "begin",
      discards: true,
      boundary: { kind: "now", offset: -1000n },
      body: { select: { items: [{ expression: { function: "*" } }, { expression: { kind: "series" } }] } },
    });
  });

  it("have the text that IoTDB 0.13 shows", () => {
    const sql =
      "CREATE CQ q RESAMPLE FOR 20s BEGIN SELECT avg(t) INTO a FROM root.ln.*.* GROUP BY time(10s), level=2 END";
    expect(read(sql, "earlier")).toMatchObject({
      earlierText: "select avg(t) from root.ln.*.* group by ([now() - 20s, now()), 10s), level = 2",
    });
  });

  it("are dropped by name", () => {
    for (const words of ["CQ", "CONTINUOUS QUERY"])
      expect(read(`DROP ${words} \`a b\``)).toEqual({ kind: "dropContinuousQuery", name: "a b" });
  });

  it("are refreshed and altered by name, and those words remain names", () => {
    expect(read("REFRESH CONTINUOUS QUERY refresh FROM 5 TO now()")).toEqual({
      kind: "refreshContinuousQuery",
      name: "refresh",
      from: { kind: "ticks", value: 5n },
      to: { kind: "now", offset: 0n },
    });
    expect(read("ALTER CQ repair WITHOUT REPAIR")).toEqual({
      kind: "alterContinuousQuery",
      name: "repair",
      repairs: false,
    });
    expect(read("alter continuous query q with repair")).toMatchObject({ repairs: true });
    expect(read("SELECT refresh, repair FROM root.a.d")).toMatchObject({ kind: "select" });
  });

  it.each([
    [`CREATE CQ q RESAMPLE EVERY 999ms ${BODY}`, "at least 1000"],
    [`CREATE CQ q RESAMPLE RANGE 0s ${BODY}`, "is empty"],
    [`CREATE CQ q RESAMPLE RANGE 1h, 1h ${BODY}`, "ends before it begins"],
    [`CREATE CQ q RESAMPLE RANGE 1m ${BODY}`, "shorter than EVERY"],
    [`CREATE CQ q RESAMPLE FOR 1h RANGE 1h ${BODY}`, "use one"],
    [`CREATE CQ '' ${BODY}`, "1 to 128 characters"],
    ["CREATE CQ q BEGIN SELECT s INTO t FROM root.a.d END", "needs RESAMPLE EVERY"],
    ["CREATE CQ q BEGIN SELECT avg(s) FROM root.a.d GROUP BY (1h) END", "needs INTO"],
    ["CREATE CQ q BEGIN SELECT avg(s) INTO t FROM root.a.d GROUP BY ([0, 9), 1h) END", "cannot have a range"],
    [
      "CREATE CQ q BEGIN SELECT avg(s) INTO t FROM root.a.d WHERE s > 1 OR time > 1 GROUP BY (1h) END",
      "cannot filter by time",
    ],
    ["CREATE CQ q BEGIN SELECT avg(s) INTO t FROM root.a.d GROUP BY (0s) END", "is zero"],
    ["SELECT avg(s) FROM root.a.d GROUP BY (1h, 5m)", "needs a time range"],
  ])("refuse %s", (sql, words) => {
    expect(() => read(sql)).toThrow(words);
  });
});
