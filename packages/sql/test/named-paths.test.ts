import { expect, it } from "vitest";
import { parse } from "../src/index.ts";

const OPTIONS = { precision: "ms", zone: "UTC" } as const;
const list = (count: number, part: (at: number) => string) => Array.from({ length: count }, (_, at) => part(at)).join();
const devices = (count: number) => list(count, (at) => `root.a.d${at}`);

it.each([
  ["SELECT", `SELECT ${list(400, (at) => `s${at}`)} FROM ${devices(300)}`],
  ["WHERE", `SELECT s FROM ${devices(300)} WHERE ${Array.from({ length: 400 }, (_, at) => `s${at} > 1`).join(" OR ")}`],
])("a product of %s and FROM that is too large is an error with both numbers", (_, sql) => {
  expect(() => parse(sql, OPTIONS)).toThrow(/40[01] series below each of 300 paths in FROM/);
});

it.each([
  ["many series of one device", `SELECT ${list(100_001, () => "s")} FROM root.a.d`],
  ["one series of many devices", `SELECT s FROM ${devices(60_000)}`],
  [
    "the same series in many conditions",
    `SELECT s FROM ${devices(300)} WHERE ${Array(1000).fill("s > 1").join(" OR ")}`,
  ],
])("takes %s", (_, sql) => {
  expect(parse(sql, OPTIONS).kind).toBe("select");
});
