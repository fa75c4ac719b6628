import { expect, it } from "vitest";
import { parse } from "../src/index.ts";

const parsed = (sql: string) => parse(sql, { precision: "ms", zone: "UTC" });

it.each([
  ["CREATE SUBSCRIPTION billing ON root.plant.**", "billing", false],
  ["create subscription 'to-erp' on root.plant.** from now", "to-erp", false],
  ["CREATE SUBSCRIPTION start ON root.plant.** FROM START;", "start", true],
])("parses %s", (sql, name, isFromStart) => {
  expect(parsed(sql)).toMatchObject({ kind: "createSubscription", name, path: { text: "root.plant.**" }, isFromStart });
});

it.each([
  ["CREATE SUBSCRIPTION 'a/b' ON root.a", "must have 1 to 64 of the characters"],
  [`CREATE SUBSCRIPTION ${"a".repeat(65)} ON root.a`, "must have 1 to 64 of the characters"],
  ["CREATE SUBSCRIPTION a ON root.a FROM 5", "expected NOW or START"],
  ["CREATE SUBSCRIPTION a", "expected ON"],
])("refuses %s", (sql, message) => {
  expect(() => parsed(sql)).toThrow(message);
});

it.each(["subscription", "subscriptions", "start"])("%s is an ordinary name in other statements", (word) => {
  const other = "x".repeat(word.length);
  const tree = (sql: string): string =>
    JSON.stringify(parsed(sql), (_, value) => (typeof value === "bigint" ? 0 : value));
  for (const sql of [
    "SELECT @, @ + 1 AS @ FROM root.@.@ WHERE @ > 0",
    "INSERT INTO root.a.d(time, @) VALUES (1, 1)",
    "CREATE TIMESERIES root.a.d.s(@) WITH DATATYPE=INT32 TAGS(@=@)",
    "SHOW TIMESERIES root.a WHERE @=@",
    "CREATE USER @ 'secret'",
    "DROP ROLE @",
    "CREATE ALERT @ ON root.a.d WHEN max_value(@) > 1 OVER 1h",
  ])
    expect(tree(sql.replaceAll("@", word))).toBe(tree(sql.replaceAll("@", other)).replaceAll(other, word));
});
