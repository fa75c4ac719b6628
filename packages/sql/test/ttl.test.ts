import { asRingtideError, FOREVER_MS, loadConfig } from "@ringtide/common";
import { expect, it } from "vitest";
import { parse } from "../src/index.ts";
import { errorOf, MS } from "./helpers.ts";

const DAY_MS = 86_400_000;
const STATEMENTS = ["SET TTL TO root.a ", "CREATE DATABASE root.a WITH TTL=", "ALTER DATABASE root.a WITH TTL = "];

function outcomeOf(read: () => unknown): unknown {
  try {
    return read();
  } catch (error) {
    return asRingtideError(error).message;
  }
}

function defaultTtlOf(text: string): unknown {
  const files = { clusterText: "", engineText: "", clusterFile: "c", engineFile: "e" };
  return outcomeOf(() => loadConfig({ ...files, flags: { default_ttl: text } }).config.defaultTtl);
}

it.each([
  ["7d", 7 * DAY_MS],
  ["7D", 7 * DAY_MS],
  ["2w", 14 * DAY_MS],
  ["1h30m", 5_400_000],
  ["1s500ms", 1500],
  ["6mo", 180 * DAY_MS],
  ["1y1d", 366 * DAY_MS],
  ["3600000", 3_600_000],
  ["inf", FOREVER_MS],
])("accepts %s wherever a TTL is given, at every precision", (text, ttlMs) => {
  for (const start of STATEMENTS)
    for (const precision of ["ms", "ns"] as const)
      expect(outcomeOf(() => parse(start + text, { ...MS, precision }))).toMatchObject({ ttlMs });
  expect(defaultTtlOf(text)).toBe(ttlMs === FOREVER_MS ? -1 : ttlMs);
});

it("reads the settings after a duration", () => {
  expect(outcomeOf(() => parse("CREATE DATABASE root.a WITH TTL=1d DATA_REGION_GROUP_NUM=2", MS))).toMatchObject({
    ttlMs: DAY_MS,
    settings: { DATA_REGION_GROUP_NUM: 2 },
  });
  expect(errorOf(() => parse("CREATE DATABASE root.a WITH DATA_REGION_GROUP_NUM=2d", MS)).message).toContain(
    "takes a whole number",
  );
});

it.each(["0", "0d", "-1d", "1.5", "1.5d", "5us", "7 d", "7 days", "7days", "'7d'", "99999999999999999999d"])(
  "refuses %s, and shows what a duration looks like",
  (text) => {
    for (const start of STATEMENTS)
      expect(errorOf(() => parse(start + text, MS)).message).toMatch(/such as (?:7d|10m)/);
    // A configuration value may have quotes.
    if (text !== "0" && text !== "'7d'") expect(defaultTtlOf(text)).toContain("such as 7d");
  },
);
