import { RingtideError } from "@ringtide/common";
import { DIALECTS } from "@ringtide/session";
import { SeededRandom } from "@ringtide/testkit";
import { SEED } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { type ParseOptions, PreparedSelects, parse, type SplitText, splitText } from "../src/index.ts";
import { MS } from "./helpers.ts";

const OPTIONS: ParseOptions = { ...MS, checksTimes: true };

/** Valid literals of several lengths, and those that the parser refuses or doubts. */
const LITERALS: Readonly<Record<string, readonly string[]>> = {
  $time: [
    ...["5", "170", "1767225600000", "1767229200000", "2026", "20260101", "1767225600", "99999999999999999999"],
    ...["2026-01-01", "2026-01-01T10:00:00.123456Z", "2026-01-01T10:00+02:00", "2026-13-01", "5m"],
    ...["'2026-01-01 10:00'", "'1767225600000'", "'2026'", "'28.12.2026'", "'noon'", "now() - 1h", "now() - 20m"],
  ],
  $tag: ["'a'", "'host_1234'", "''", "'it''s'", "'a-b c'", "'x AS y'", "'a\\'b'", "'a--b'", "007", "2026-01-01", "5m"],
  $count: ["1", "2", "30", "0"],
  $span: ["1s", "20s", "1h", "1mo", "0s"],
  $pattern: ["'a%'", "'%b'", "'('"],
};

const TEMPLATES = [
  "SELECT max(v) FROM root.g.** WHERE TAGS(host) IN ($tag,$tag) AND time >= $time AND time < $time GROUP BY time($span) ALIGN BY TAGS()",
  "SELECT v FROM root.g.d WHERE time > $time AND w > $count ORDER BY TIME DESC LIMIT $count OFFSET $count",
  "SELECT avg(v) FROM root.g.d GROUP BY ([$time, $time), $span) HAVING abs(avg(v)) > $count",
  "SELECT count(v) FROM root.g.** GROUP BY (($time,$time], $span), LEVEL = $count",
  "SELECT v FROM root.g.** WHERE time BETWEEN $time AND $time AND TAGS(a) != $tag AND TAGS(b) REGEXP $pattern ALIGN BY DEVICE",
  "SELECT v FROM root.g.d WHERE $time <= time OR time IN ($time, $time) OR abs(v) = $time",
  "SELECT v FROM root.g.d WHERE time = $time FILL(previous, $span)",
  "SELECT time > $time, count(v) FROM root.g.d GROUP BY time > $time",
  "SELECT v FROM root.g.d WHERE time > $time + 1h AND time < $time -1 AND s LIKE $pattern;",
  "SELECT max(v) FROM (SELECT v FROM root.g.d WHERE time > $time) WHERE time < $time AND v > 1",
  "SELECT v, root.g.e.w FROM root.g.** WHERE $tag = TAGS(a) AND time > $time ALIGN BY TAGS(a)",
  "SELECT LAST v FROM root.g.** WHERE time >= $time",
];

function outcomeOf(read: () => unknown): unknown {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
    return { code: error.code, message: error.message, details: error.details };
  }
}

function split(sql: string): SplitText {
  return splitText("", sql) as SplitText;
}

/** Returns a cache that has prepared the statement. */
function having(sql: string): PreparedSelects {
  const prepared = new PreparedSelects();
  for (let run = 0; run < 2; run++) prepared.parse(split(sql), OPTIONS);
  return prepared;
}

describe.each(Object.values(DIALECTS))("in the dialect $name", ({ syntax }) => {
  it("a prepared statement has the tree or the error of the parser, with the same places", () => {
    const random = new SeededRandom(SEED);
    const options = { ...OPTIONS, syntax, zone: "Europe/Berlin" };
    const prepared = new PreparedSelects();
    let hits = 0;
    for (const template of TEMPLATES) {
      const parts = template.split(/(\$[a-z]+)/);
      const chosen = parts.map((part) => LITERALS[part]?.[0] ?? part);
      for (let run = 0; run < 150; run++) {
        const at = 1 + 2 * random.below(parts.length >> 1);
        const choices = LITERALS[parts[at] as string] as readonly string[];
        const next = chosen.with(at, random.pick(choices));
        const sql = next.join("");
        const expected = outcomeOf(() => parse(sql, options));
        if (Object.hasOwn(expected as object, "kind")) chosen.splice(0, chosen.length, ...next);
        const text = splitText("", sql);
        if (text === undefined) continue;
        const found = prepared.get(text);
        if (found !== undefined) hits++;
        expect(found ?? outcomeOf(() => prepared.parse(text, options)), sql).toEqual(expected);
      }
    }
    expect(hits).toBeGreaterThan(100);
  });
});

it.each([
  ["WHERE time >= 5 AND time < 70", "WHERE time >= 1767225600000 AND time < 1767229200000"],
  ["WHERE time > '2026-01-01' AND v > 1", "WHERE time > '2026-01-02 10:00' AND v > 1"],
  ["WHERE time > 2026-01-01T10:00:00Z", "WHERE time > 2026-01-02"],
  ["WHERE TAGS(a) IN ('x','y') ALIGN BY TAGS()", "WHERE TAGS(a) IN ('long name','') ALIGN BY TAGS()"],
  ["GROUP BY ([0, 100), 10ms)", "GROUP BY ([50, 900), 10ms)"],
])("%s is prepared for %s", (first, second) => {
  const [one, other] = [first, second].map((rest) => `SELECT max(v) FROM root.g.d ${rest}`) as [string, string];
  expect(having(one).get(split(other))).toEqual(parse(other, OPTIONS));
});

it.each([
  ["LIMIT 5", "LIMIT 6"],
  ["GROUP BY time(1s)", "GROUP BY time(2s)"],
  ["WHERE s LIKE 'a%'", "WHERE s LIKE 'b%'"],
  ["WHERE time > now() - 1h", "WHERE time > now() - 2h"],
  ["WHERE v > 5", "WHERE v > 6"],
  ["WHERE time > 5", "WHERE time > 2026"],
  ["GROUP BY ([0, 100), 10ms)", "GROUP BY ([100, 100), 10ms)"],
])("%s does not stand for %s", (first, second) => {
  const [one, other] = [first, second].map((rest) => `SELECT max(v) FROM root.g.d ${rest}`) as [string, string];
  const prepared = having(one);
  expect(prepared.get(split(one))).toEqual(parse(one, OPTIONS));
  expect(prepared.get(split(other))).toBeUndefined();
});

it("keeps the statements of different scopes apart", () => {
  const sql = "SELECT v FROM root.g.d WHERE time > 2026-01-01";
  expect(having(sql).get(splitText("other zone", sql) as SplitText)).toBeUndefined();
});

it("forgets the statements that were not used for longest", () => {
  const sqlOf = (device: number): string => `SELECT v FROM root.g.d${device}`;
  const prepared = having(sqlOf(0));
  for (let run = 2; run < 4000; run++) prepared.parse(split(sqlOf(run >> 1)), OPTIONS);
  expect(prepared.get(split(sqlOf(0)))).toBeUndefined();
  expect(prepared.get(split(sqlOf(1999)))).toBeDefined();
});
