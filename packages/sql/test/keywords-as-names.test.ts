import { expect, it } from "vitest";
import { KEYWORDS } from "../src/index.ts";
import { tree } from "./helpers.ts";

/** Reserved words, as listed in the manual. As series names they need a device prefix. */
const RESERVED = new Set(
  "AND AS BETWEEN FALSE FROM IN INTO IS LIKE NAN NOT NULL OR REGEXP SELECT TRUE VALUES WHERE".split(" "),
);
/** Next to an operator, these mean the time of the row. */
const TIMES = new Set(["TIME", "TIMESTAMP"]);

it.each(KEYWORDS.filter((word) => !RESERVED.has(word) && !TIMES.has(word)).map((word) => word.toLowerCase()))(
  "%s is also the name of a series",
  (name) => {
    const one = { kind: "integer", value: 1n };
    expect(
      tree(`SELECT ${name}, ${name} + 1, 1 - ${name}, ${name} * ${name}, abs(${name}), b FROM root.a`),
    ).toMatchObject({
      items: [name, ["+", name, one], ["-", one, name], ["*", name, name], ["abs", name], "b"].map((expression) => ({
        expression,
      })),
    });
    expect(
      tree(`SELECT a AS ${name} FROM root.a WHERE ${name} > 1 AND (1 = ${name} OR ${name} IN (1)) LIMIT 5`),
    ).toMatchObject({
      items: [{ expression: "a", alias: name }],
      where: ["and", [">", name, one], ["or", ["=", name, one], ["in", name, one]]],
      limit: 5,
    });
    expect(tree(`SELECT CASE WHEN ${name} > 1 THEN ${name} ELSE ${name} END FROM root.a`)).toMatchObject({
      items: [{ expression: ["case", [">", name, one], name, name] }],
    });
  },
);

it("the subject of CASE may begin with a sign, and WHEN may be a series in it", () => {
  for (const subject of ["-s * 2", "-abs(s)", "-(s + when) * when", "- s IN (1)", "+s > 1 AND NOT t LIKE 'a'"])
    expect(tree(`SELECT CASE ${subject} WHEN 1 THEN 1 END FROM root.a`), subject).toEqual(
      tree(`SELECT CASE (${subject}) WHEN 1 THEN 1 END FROM root.a`),
    );
});

it("the subject of CASE may be signed, and a series can be subtracted from `case`", () => {
  const one = { kind: "integer", value: 1n };
  expect(
    tree("SELECT CASE -5 WHEN s THEN 1 END, CASE -0e0 WHEN s THEN 1 END, CASE -s WHEN 1 THEN 1 END FROM root.a"),
  ).toMatchObject({
    items: [{ kind: "integer", value: -5n }, { kind: "decimal", value: -0 }, ["negate", "s"]].map((subject, at) => ({
      expression: ["case of", subject, at === 2 ? one : "s", one],
    })),
  });
  expect(tree("SELECT case - 5, case - when FROM root.a")).toMatchObject({
    items: [{ expression: ["-", "case", { kind: "integer", value: 5n }] }, { expression: ["-", "case", "when"] }],
  });
});
