import { expect, it } from "vitest";
import { parse } from "../src/index.ts";
import { errorOf, MS } from "./helpers.ts";

it.each([
  ["ALTER TIMESERIES root.a.d.s RENAME TO root.a.d.t", "UPSERT ALIAS"],
  ["alter timeseries root.a.d.s rename to t;", "UPSERT ALIAS"],
  ["ALTER TIMESERIES root.a.`d 1`.s RENAME TO 't'", "UPSERT ALIAS"],
  ['ALTER TIMESERIES root.a.d."s 1" RENAME AS t', "UPSERT ALIAS"],
  ["ALTER TIMESERIES root.a.d.s RENAME t", "UPSERT ALIAS"],
  ["ALTER TIMESERIES root.a.d.s RENAME root.a.d.t;", "UPSERT ALIAS"],
  ["ALTER TIMESERIES root.a.d RENAME COLUMN s TO t", "UPSERT ALIAS"],
  ["ALTER SERIES root.a.d.s RENAME TO t", "UPSERT ALIAS"],
  ["ALTER root.a.d.s RENAME TO t", "UPSERT ALIAS"],
  ["RENAME TIMESERIES root.a.d.s TO root.a.d.t", "UPSERT ALIAS"],
  ["RENAME root.a.d.s TO root.a.d.t", "UPSERT ALIAS"],
  ["rename series root.a.d.s root.a.d.t", "UPSERT ALIAS"],
  ["MOVE TIMESERIES root.a.d.s TO root.b.d.s", "UPSERT ALIAS"],
  ["RENAME DEVICE root.a.d TO root.a.e", "SELECT ** INTO"],
  ["RENAME STORAGE GROUP root.a TO root.b", "SELECT ** INTO"],
  ["ALTER DEVICE root.a.d RENAME TO root.a.e", "SELECT ** INTO"],
  ["ALTER DATABASE root.a RENAME TO root.b", "SELECT ** INTO"],
  ["ALTER STORAGE GROUP root.a RENAME TO root.b", "SELECT ** INTO"],
  ["RENAME USER ada TO eve", "Create a new user"],
])("%s says what to do instead", (sql, advice) => {
  const { code, message } = errorOf(() => parse(sql, MS));
  expect([code, message]).toEqual(["UNSUPPORTED", expect.stringContaining(advice)]);
});

it("keys of tags are still renamed, and a mistake there stays a syntax error", () => {
  for (const from of ["old", "to", "column"])
    expect(parse(`ALTER TIMESERIES root.a.d.s RENAME ${from} TO new`, MS)).toMatchObject({ alteration: { from } });
  expect(errorOf(() => parse("ALTER TIMESERIES root.a.d.s RENAME old new", MS)).code).toBe("SQL_SYNTAX");
});
