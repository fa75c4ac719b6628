import type { LocalClusterState } from "@ringtide/cli";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DATABASE, hasInfluxDb, startInfluxDb } from "../../compat/influxql/servers.ts";
import type { InfluxDb } from "../../support/influxdb.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { LINES, RULES } from "./select-rules.ts";
import { type Cell, InfluxClient } from "./support.ts";

/** The rules of InfluxQL's SELECT. They need no InfluxDB; if there is one, it confirms the expected answers. */

const shown = (cell: Cell): string =>
  String(typeof cell === "number" && !Number.isInteger(cell) ? Number(cell.toPrecision(10)) : cell);

function followsTheRules(client: () => InfluxClient): void {
  it.each(RULES)("%s", async (_, statement, ...expected) => {
    const answer = (await client().series(statement)).map(({ name, tags = {}, columns, values = [] }) => {
      const title = [name, ...Object.entries(tags).map((tag) => tag.join("="))].join();
      return `${title}: ${[columns, ...values].map((row) => row.map(shown).join(" ")).join(" | ")}`;
    });
    expect(answer).toEqual(expected);
  });

  it.each([
    ["SELECT sum(s) FROM m", "unsupported sum iterator type: *query.stringInterruptIterator"],
    ["SELECT f + 'a' FROM m", "type error: f::float + 'a': incompatible types"],
    ["SELECT mean(*) + 1 FROM m", "unsupported expression with wildcard: mean()"],
    ["SELECT top(f, host) FROM m", "expected integer as last argument in top(), found host"],
    ["SELECT f FROM m WHERE b", "invalid condition expression: b"],
    ["SELECT f FROM m WHERE time > 'x'", "invalid operation: time and *influxql.StringLiteral are not compatible"],
    ["SELECT f FROM m WHERE time < '2300-01-01T00:00:00Z'", "time 2300-01-01T00:00:00Z overflows time literal"],
    ["SELECT f FROM m ORDER BY f", "error parsing query: only ORDER BY time supported at this time"],
  ])("the error of %s begins with InfluxDB's words", async (statement, words) => {
    expect((await client().ask(statement)).error?.slice(0, words.length)).toBe(words);
  });
}

describe("a cluster in milliseconds", () => {
  let client: InfluxClient;
  beforeAll(async () => {
    client = new InfluxClient(await sharedCluster(), "select_rules");
    await client.write(LINES);
  });

  followsTheRules(() => client);

  it("sums of integers do not wrap around", async () => {
    const rows = await client.rows("SELECT until + 9000000000000000000, -9000000000000000000 - until FROM big");
    expect(rows).toEqual([[1000, 1.07e19, -1.07e19]]);
  });

  it("limits the patterns for _name", async () => {
    const { error } = await client.ask(`SELECT f FROM m WHERE ${"_name =~ /a/ OR ".repeat(101)} f > 0`);
    expect(error).toContain("more than 100 patterns");
  });

  const nested = (depth: number): string =>
    depth === 0 ? "m" : `(SELECT mean(f) + integral(f) + count(f) AS f FROM ${nested(depth - 1)})`;

  it.each([
    ["SELECT mean(f), i FROM m", /mixing aggregate and non-aggregate queries.* at line 1, char 17/],
    ["SELECT mean(s) FROM m", /mean\(\) does not support fields of type string/],
    ["SELECT f + s FROM m", /incompatible types: float and string/],
    ["SELECT f FROM m GROUP BY time(1m)", /requires at least one aggregate function/],
    ["SELECT derivative(mean(f)) FROM m", /requires a GROUP BY interval/],
    ["SELECT mean(f) FROM m WHERE time > 0 GROUP BY time(10u)", /multiples of 1ms.*UNSUPPORTED/],
    ["SELECT f FROM m WHERE time = 1s OR time = 2s", /OR cannot join conditions on time.*UNSUPPORTED/],
    ["SELECT f FROM m WHERE time > '2024-13-01'", /invalid time '2024-13-01'/],
    ["SELECT holt_winters(mean(f), 2, 2) FROM m GROUP BY time(1h)", /holt_winters\(\) is not supported/],
    ["SELECT mean(f) FROM m WHERE time > 0 GROUP BY time(1s)", /windows.*QUERY_TOO_LARGE/],
    [`SELECT ${"round(".repeat(40)}f${")".repeat(40)} FROM m`, /too many nested/],
    [`SELECT f FROM ${nested(12)}`, /separate reads.*QUERY_TOO_LARGE/],
  ])("refuses %s", async (statement, message) => {
    expect((await client.ask(statement)).error).toMatch(message);
  });
});

describe("a cluster in nanoseconds", () => {
  let state: LocalClusterState;
  beforeAll(async () => {
    state = await sharedCluster({ profile: "nanoseconds" });
    await new InfluxClient(state, "db").write(LINES);
  });

  followsTheRules(() => new InfluxClient(state, "db"));
});

const canConfirm = hasInfluxDb();
if (!canConfirm && process.env["INFLUXDB"] === "required") throw new Error("influxd is not on the PATH");
if (!canConfirm) console.warn("SKIPPED: confirming the expected answers of SELECT; it needs influxd 1.6 on the PATH");

describe.skipIf(!canConfirm)("InfluxDB", () => {
  let server: InfluxDb;
  beforeAll(async () => {
    server = await startInfluxDb({ autogen: LINES });
  });
  afterAll(() => server.stop());

  followsTheRules(() => new InfluxClient(server.url, DATABASE));
});
