import { expect, it } from "vitest";
import { Definitions } from "../src/continuous/definition.ts";
import { DIALECTS } from "../src/dialects/index.ts";

it.each([
  ["WITH LOCAL TIME", "", true],
  ["RESAMPLE FOR interval '1 day'", "", true],
  ["RESAMPLE BOUNDARY today()", "", true],
  ["RESAMPLE BOUNDARY 2026-01-01 + 1mo", "", true],
  ["", "WHERE due > date_trunc('day', 5)", true],
  ["", "WHERE hour() > 5", true],
  ["RESAMPLE EVERY 1mo BOUNDARY now() - 1d", "WHERE today > interval", false],
])("a continuous query with %j and %j needs all nodes to know local time: %s", (schedule, where, expected) => {
  const sql = `CREATE CQ q ${schedule} BEGIN SELECT avg(v) INTO root.b.d(v) FROM root.a.d ${where} GROUP BY time(1h) END`;
  const order = { name: "q", sql, dialect: "ringtide", zone: "UTC", user: "root", created: "0" };
  const definitions = new Definitions({ precision: "ms" }, undefined);
  expect(definitions.of(order)).toHaveProperty("schedule");
  expect(definitions.needsLocalTime(order, DIALECTS.ringtide)).toBe(expected);
});
