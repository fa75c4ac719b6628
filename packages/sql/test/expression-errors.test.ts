import { expect, it } from "vitest";
import { parse } from "../src/index.ts";
import { errorOf, MS } from "./helpers.ts";

const S = "SELECT s1 FROM root.sg ";

/** Statement, code, position (line:column), a part of the message. */
it.each([
  [`${S}WHERE time BETWEEN 1d AND 5`, "SQL_SEMANTIC", "1:43", "a time must be an integer"],
  ["SELECT s1 + 'x' FROM root.sg", "SQL_SEMANTIC", "1:8", "+ needs numbers: 'x' is TEXT"],
  [`${S}WHERE s1 + 1 > 'x'`, "TYPE_MISMATCH", "1:30", "the result of + is DOUBLE and 'x' is TEXT"],
  [`${S}WHERE s1 + 1`, "SQL_SEMANTIC", "1:30", "a condition was expected, such as s1 > 5"],
  ["SELECT 1 + 2 FROM root.sg", "SQL_SEMANTIC", "1:8", "must refer to at least one series"],
  ["SELECT sun(s1) FROM root.sg", "SQL_SEMANTIC", "1:8", "did you mean sum"],
  ["SELECT abss(s1) FROM root.sg", "SQL_SEMANTIC", "1:8", "did you mean abs"],
  ["SELECT abs(s1, s2) FROM root.sg", "SQL_SEMANTIC", "1:8", "abs takes 1 argument, not 2: abs(s)"],
  ["SELECT top_k(s1) FROM root.sg", "SQL_SEMANTIC", "1:8", "top_k needs the parameter 'k'"],
  [
    "SELECT top_k(s1, 'k'='0') FROM root.sg",
    "SQL_SEMANTIC",
    "1:18",
    "'k' of top_k must be a whole number from 1 to 1000",
  ],
  ["SELECT top_k(s1, 'n'='2', 'k'='2') FROM root.sg", "SQL_SEMANTIC", "1:18", "top_k has no parameter 'n': it has k"],
  [
    "SELECT abs(s1 + sum(s2)), s1 FROM root.sg",
    "SQL_SEMANTIC",
    "1:21",
    "s1 returns a row per point, but sum(s2) combines many rows",
  ],
  ["SELECT abs(t FROM 2) FROM root.sg", "SQL_SYNTAX", "1:14", "only substring takes FROM as an argument"],
  ["SELECT sum(avg(s1)) FROM root.sg", "SQL_SEMANTIC", "1:16", "sum takes series, but avg(s1) is an aggregate"],
])("%j: %s at %s", (sql, code, place, part) => {
  const error = errorOf(() => parse(sql, MS));
  const { line, column } = error.details;
  expect([error.code, `${line}:${column}`]).toEqual([code, place]);
  expect(error.message).toContain(part);
});
