import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { PARTS } from "../../bench/support/published-parts.ts";
import { type Published, ranked, rounded } from "../../scripts/figures/published.ts";
import { FILLERS, readPublished } from "../../scripts/figures.ts";
import { ROOT } from "../../scripts/named-programs.ts";

const RUN = readPublished();
const PAGES = Object.entries(FILLERS).map(([name, fill]) => {
  const text = readFileSync(join(ROOT, name), "utf8");
  return { name, text, fill: (run: Published, page = text) => fill(page, run) };
});

it("the published run has every part", () => {
  expect(Object.keys(RUN.parts)).toEqual(PARTS.map(({ name }) => name));
});

it.each(PAGES)("$name has the figures of the published run, as npm run generate writes them", ({ text, fill }) => {
  expect(text).toBe(fill(RUN));
});

const FURTHER = PAGES.filter(({ name }) => name === "docs/internals/figures.md");
const COMPARISONS = PAGES.filter((page) => !FURTHER.includes(page));

it.each(FURTHER)("$name follows a new measurement, and is not written without it", ({ fill }) => {
  const withSync = (sync: Published["parts"][string]) => fill({ ...RUN, parts: { ...RUN.parts, sync } });
  expect(withSync({ ...RUN.parts["sync"], pointsPerSecond: 77e6 })).toContain("| backlog, M points/s | 77 |");
  expect(() => withSync({})).toThrow(/has no figure '.+' in 'sync'/);
});

it.each(COMPARISONS)("$name follows a new measurement", ({ fill }) => {
  const failover = { ...RUN.parts["failover"], "kill / longestPauseMs / max": 77_200 };
  const text = fill({ ...RUN, version: "9.9.9", parts: { ...RUN.parts, failover } });
  expect(text).toContain("9.9.9");
  expect(text).toMatch(/^\| (`kill -9` .*|Ringtide \|) 77 \|/m);
});

it.each(COMPARISONS)("$name is not written with a missing figure or marker", ({ fill }) => {
  expect(() => fill({ ...RUN, parts: { ...RUN.parts, lines: {} } })).toThrow(/has no figure '.+' in 'lines'/);
  expect(() => fill(RUN, "# Empty\n")).toThrow("the page needs '<!--");
});

it("figures have two significant digits, and all that round to the best are bold", () => {
  expect([13_249, 4.04, 0.7731].map(rounded)).toEqual(["13,000", "4.0", "0.77"]);
  expect(ranked("lowest", [1.24, undefined, 1.16, 30])).toEqual(["**1.2**", undefined, "**1.2**", 30]);
  expect(ranked("highest", [1.24, 30])).toEqual([1.24, "**30**"]);
});
