import { describe, expect, it } from "vitest";
import { upgradeText } from "../src/index.ts";

const PANEL = { precision: "ms", maxLength: 8000 } as const;
const STORED = { ...PANEL, stored: { hasWholeNames: true, resolvesQuotedNames: false } } as const;

/** `⟦old|new⟧` marks a part that is rewritten. */
function versionsOf(marked: string): { readonly before: string; readonly after: string } {
  return { before: marked.replaceAll(/⟦(.*?)\|.*?⟧/gs, "$1"), after: marked.replaceAll(/⟦.*?\|(.*?)⟧/gs, "$1") };
}

describe("a text with an explicit form", () => {
  it.each([
    "SELECT count_if(s > 5⟦|, 1⟧), COUNT_IF (b⟦|, 1⟧ /* b) */ ) -- count_if(c)\n  FROM root.a.d",
    "SELECT count_if(s IN (1, 2) AND pow(s, 2) > 1⟦|, 1⟧) AS n FROM root.a.* HAVING count_if(b⟦|, 1⟧) > 0 ALIGN BY DEVICE",
    "SELECT count_if(b, 3), count_if(b, 'keep'='2') FROM (SELECT * FROM root.a.d WHERE t = 'count_if(b)')",
    "SELECT count_if FROM root.a.count_if",
    "SELECT percentile(s, ⟦0.95|'percent'='0.95'⟧), percentile(s, ⟦+5e-1|'percent'='+5e-1'⟧) FROM root.a.d",
    "SELECT percentile(s, 95), percentile(s, 1.0), percentile(s, 0.0) FROM root.a.d",
    "SELECT percentile(s, ⟦.5|'percent'='.5'⟧) OVER () FROM root.a.* ALIGN BY DEVICE",
    `SELECT "t in" AS "x y" FROM root.a.d WHERE "t in" = ⟦"it's ""on""\\\\"|'it''s "on"\\\\'⟧ ORDER BY "x y"`,
    `SELECT CASE WHEN t = ⟦"a"|'a'⟧ THEN ⟦"b"|'b'⟧ END FROM root.a.d`,
    `SELECT count_if(t = ⟦"on"|'on'⟧⟦|, 1⟧) FROM root.a.d`,
    "SELECT max(⟦`count_if(s > 5)`|`count_if(s > 5, 1)`⟧) FROM (SELECT count_if(s > 5⟦|, 1⟧) FROM root.a.* ALIGN BY DEVICE)",
    'SELECT ⟦"percentile(root.a.d.s, 0.5)"|`percentile(root.a.d.s, "percent"="0.5")`⟧ FROM (SELECT percentile(s, ⟦0.5|\'percent\'=\'0.5\'⟧) FROM root.a.d)',
    'SELECT "count_if(b)" FROM (SELECT count_if(b⟦|, 1⟧) AS "count_if(b)" FROM root.a.d)',
    "SELECT s FROM root.a.* WHERE ⟦|root.a.*.⟧s > 5 AND time > 0 AND (root.b.d.s < 1 OR 2 = ⟦|root.a.*.⟧m.k)",
    'SELECT s FROM root.`a b`.** WHERE ⟦|root.`a b`.**.⟧"t in" = ⟦"on"|\'on\'⟧',
    "SELECT avg(s) FROM root.a.* GROUP BY time(1h) HAVING count_if(⟦|root.a.*.⟧b⟦|, 1⟧) > 1",
    "SELECT count(s) FROM root.a.* GROUP BY VARIATION(⟦|root.a.*.⟧k)",
    "SELECT *.s FROM root.a WHERE ⟦|root.a.⟧*.s > 5",
    "EXPLAIN SELECT * FROM (SELECT s FROM root.a.* WHERE ⟦|root.a.*.⟧s > 5)",
    "SELECT *, a * b FROM root.a.d WHERE a > 5",
    "SELECT a * b FROM root.a.* WHERE a > 5 ALIGN BY DEVICE",
    "SELECT avg(a) FROM root.a.* WHERE b > 5 GROUP BY TAGS(line)",
    "SELECT coalesce(avg(a), 0), max(locf(a)), difference(avg(a)) FROM root.a.*, root.b.d GROUP BY time(1h)",
    "SELECT difference(avg(a)) FROM root.a.* GROUP BY time(1h) FILL(linear) ALIGN BY TAGS(line)",
    "SELECT avg(a) FROM root.a.d GROUP BY ([0, 9), 3ms) FILL(previous)",
    "SELECT a FROM root.a.d WHERE time = 5 FILL(previous)",
    "SELECT a, b FROM (SELECT a, b FROM root.a.d) FILL(previous)",
    "SELECT avg(locf(a)) FROM root.a.d WHERE b IS NOT NULL",
    "SELECT avg(locf(a)) FROM root.a.d⟦| WHERE a IS NOT NULL⟧ GROUP BY time(1h)",
    "SELECT sum(locf(a) * locf(b)) FROM root.a.* WHERE⟦| (a IS NOT NULL OR b IS NOT NULL) AND⟧ time > 0 ALIGN BY DEVICE",
    'SELECT sum(locf("t in")) AS s FROM root.a.d⟦| WHERE "t in" IS NOT NULL⟧ GROUP BY ([0, 9), 3ms) ORDER BY s',
    "SELECT max(s) FROM (SELECT sum(locf(a)) AS s FROM root.a.d, root.a.e⟦| WHERE a IS NOT NULL⟧ ALIGN BY DEVICE)",
    "SELECT avg(v) FROM (SELECT locf(a) AS v, b FROM root.a.d WHERE time > 0) AS t⟦| WHERE v IS NOT NULL⟧",
    "SELECT LAST a, b FROM root.a.*",
    "SHOW DEVICES root.a.**",
  ])("%s", (marked) => {
    const { before, after } = versionsOf(marked);
    expect(upgradeText(before, PANEL)).toMatchObject({ sql: after, changes: [] });
    expect(upgradeText(after, PANEL)).toEqual({ sql: after, changes: [], differences: [] });
  });

  it("is read as the release that stored it did", () => {
    const { before, after } = versionsOf(
      "CREATE CQ q BEGIN SELECT count_if(t = `tool change`⟦|, 1⟧) INTO root.b.::(n--count_if(b)\n) FROM root.a.* WHERE ⟦|root.a.*.⟧s > 1 GROUP BY time(1h) END",
    );
    const stored = { hasWholeNames: false, resolvesQuotedNames: false };
    expect(upgradeText(before, { ...PANEL, stored })).toEqual({
      sql: after,
      differences: ["countIf", "devices"],
      changes: [],
    });
  });

  it("keeps a continuous query with a sum of locf running", () => {
    const { before, after } = versionsOf(
      "CREATE CQ q BEGIN SELECT sum(locf(a)) INTO root.b.d(s) FROM root.a.d⟦| WHERE a IS NOT NULL⟧ GROUP BY time(1h) END",
    );
    expect(upgradeText(before, STORED)).toEqual({ sql: after, differences: ["locf"], changes: [] });
  });

  it("keeps the names of an alert's values", () => {
    const { before, after } = versionsOf(
      `CREATE ALERT "a b" ON root.a.* WHEN count_if(t = ⟦"on"|'on'⟧⟦|, 1⟧) > max(s) UNTIL percentile(s, ⟦0.5|'percent'='0.5'⟧) < 1 OVER 1h NOTIFY "ops"`,
    );
    expect(upgradeText(before, STORED)).toMatchObject({ sql: after, changes: [] });
    expect(upgradeText(before, STORED).valueNames).toEqual({
      "count_if(t = 'on', 1)": 'count_if(t = "on")',
      "percentile(s, 'percent'='0.5')": "percentile(s, 0.5)",
    });
  });
});

describe("a text without one", () => {
  it.each([
    ["devices", "SELECT a * b FROM root.a.* WHERE a > 5"],
    ["devices", "SELECT max(a) - min(a) FROM root.a.d, root.a.e"],
    ["devices", "SELECT a FROM root.a.d, root.a.e WHERE b > 5"],
    ["devices", "SELECT a FROM root.a.* WHERE b > 5 AND TAGS(line) = '1'"],
    ["devices", "SELECT coalesce(a, 0) FROM root.a.*"],
    ["devices", "SELECT count(a) FROM root.a.* GROUP BY SESSION(1m)"],
    ["devices", "SELECT count(a) FROM root.a.* GROUP BY b"],
    ["devices", "SELECT max(a) AS m FROM root.a.* HAVING m > 5"],
    ["devices", "SELECT a FROM root.a.* WHERE t = `tool change`"],
    ["devices", "SELECT avg(a) FROM root.a.* WHERE m.b > 5 GROUP BY TAGS(line)"],
    ["tagSets", "SELECT sum(difference(a)) FROM root.a.* ALIGN BY TAGS(line)"],
    ["tagSets", "SELECT count_if(b⟦|, 1⟧) FROM root.a.* ALIGN BY TAGS(line)"],
    ["tagSets", "SELECT a FROM root.a.* FILL(linear) ALIGN BY TAGS(line)"],
    ["fill", "SELECT a, b FROM root.a.d FILL(previous)"],
    ["fill", "SELECT avg(a) FROM root.a.d GROUP BY time(1h) FILL(previous)"],
    ["fill", "SELECT avg(a) FROM root.a.* GROUP BY ([0, 9), 3ms) FILL(previous) ALIGN BY TAGS(line)"],
    ["fill", "SELECT max(a) FROM (SELECT a, b FROM root.a.d FILL(previous))"],
    ["tagSets", "SELECT count_if(b, 2) FROM (SELECT b FROM root.a.* ALIGN BY DEVICE)"],
    ["devices", "SELECT sum(locf(a)) FROM root.a.*⟦| WHERE a IS NOT NULL⟧ GROUP BY time(1h)"],
    ["devices", "SELECT sum(locf(a)) FROM root.a.* WHERE a IS NOT NULL GROUP BY time(1h)"],
    ["locf", "SELECT avg(locf(a)), count(b) FROM root.a.* GROUP BY TAGS(line)"],
    ["locf", "SELECT avg(locf(a*)) FROM root.a.d GROUP BY time(1h)"],
    ["locf", "SELECT avg(locf(a)), duration_if(b) FROM root.a.d GROUP BY time(1h)"],
    ["locf", "SELECT sum(locf(a)) FROM root.a.d WHERE time < 5 OR time > 9"],
    ["locf", "SELECT avg(locf(a)) FROM (SELECT a, b FROM root.a.d)"],
    ["invalid", "SELECT count_if(b FROM root.a.d WHERE t = 'on"],
  ])("is reported as %s: %s", (change, marked) => {
    const { before, after } = versionsOf(marked);
    expect(upgradeText(before, PANEL)).toMatchObject({ sql: after, changes: [change] });
  });

  it("is not reported for FILL in a continuous query, which fills as before", () => {
    const sql = "CREATE CQ c BEGIN SELECT avg(a) INTO root.t.d(a) FROM root.a.d GROUP BY time(1h) FILL(previous) END";
    expect(upgradeText(sql, STORED)).toEqual({ sql, changes: [], differences: [] });
  });

  it("is reported for an alert by tags", () => {
    const alert = "CREATE ALERT a ON root.a.* BY TAGS(line) WHEN integral(s) > 1 OVER 1h";
    expect(upgradeText(alert, STORED)).toMatchObject({ sql: alert, changes: ["tagSets"] });
  });

  it("is kept and reported if its explicit form would be too long", () => {
    const sql = "SELECT count_if(b) FROM root.a.d";
    expect(upgradeText(sql, { ...PANEL, maxLength: sql.length + 2 })).toMatchObject({ sql, changes: ["countIf"] });
  });
});
