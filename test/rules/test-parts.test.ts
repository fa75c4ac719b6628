import { globSync, readdirSync, readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { ROOT } from "../../scripts/named-programs.ts";
import { PARTS, type Part } from "../../scripts/test-full/parts.ts";
import { describePart, type PartResult, remainingParts } from "../../scripts/test-full/results.ts";
import { NOT_IN_CI } from "../support/run/not-in-ci.ts";
import { isBefore, PREVIOUS, releaseOf } from "../upgrade/support/releases.ts";

const find = (patterns: readonly string[]): string[] => globSync(patterns, { cwd: ROOT }).sort();

describe("npm run test:full", () => {
  it("has every test file in exactly one part", () => {
    expect(PARTS.flatMap(({ files }) => files).sort()).toEqual(find(["{test,packages/*/test}/**/*.test.ts"]));
    // Without files, vitest would run all tests.
    expect(PARTS.filter(({ files }) => files.length === 0)).toEqual([]);
  });

  it("has budgets of at most 30 minutes that add up to at most five hours", () => {
    const budgets = PARTS.map(({ budgetMinutes }) => budgetMinutes);
    expect(Math.max(...budgets)).toBeLessThanOrEqual(30);
    expect(budgets.reduce((sum, minutes) => sum + minutes)).toBeLessThanOrEqual(300);
  });

  const run = { commit: "abc", seed: 7 };
  const part: Part = { name: "one", budgetMinutes: 10, files: [] };
  const passed: PartResult = { ...run, part: "one", result: "passed", seconds: 600, endedAt: "" };

  it("skips a part only if its last run with this commit and seed passed", () => {
    const remaining = (...results: PartResult[]): Part[] => remainingParts(results, run, [part]);
    expect(remaining({ ...passed, result: "failed" }, passed)).toEqual([]);
    expect(remaining(passed, { ...passed, result: "timed out" })).toEqual([part]);
    for (const other of [{ commit: "def" }, { seed: 8 }, { part: "two" }])
      expect(remaining({ ...passed, ...other })).toEqual([part]);
  });

  it("reports a part that exceeded its budget", () => {
    expect(describePart(part, passed)).toMatch(/passed +10.0 of 10 min$/);
    expect(describePart(part, { ...passed, seconds: 660 })).toMatch(/11.0 of 10 min +OVER BUDGET$/);
  });
});

describe("CI", () => {
  const excluded = find(NOT_IN_CI);

  it("excludes only files that exist", () => {
    for (const pattern of NOT_IN_CI) expect(find([pattern]), pattern).toHaveLength(pattern.split(",").length);
  });

  it("runs every model test and simulator test", () => {
    expect(excluded.filter((path) => /model|simulator/.test(path))).toEqual([]);
  });

  it("runs the rolling upgrade, and the tests that open the stored data of every release", () => {
    const names = ["rolling/rolling-upgrade", "directories", "log-replay", "meta-log-replay", "backups", "pipelines"];
    const files = names.map((name) => `test/upgrade/${name}.test.ts`);
    expect(find(files).filter((path) => !excluded.includes(path))).toEqual(files.toSorted());
  });
});

describe("test/upgrade", () => {
  it("upgrades from the newest release", () => {
    const releases = readdirSync(`${ROOT}/test/upgrade/versions`).map(releaseOf);
    expect(releases.filter(({ number }) => isBefore(PREVIOUS, number))).toEqual([]);
  });

  it("runs every file of cases/ in the rolling upgrade", () => {
    const index = readFileSync(`${ROOT}/test/upgrade/cases/index.ts`, "utf8");
    const cases = readdirSync(`${ROOT}/test/upgrade/cases`).filter((file) => file !== "index.ts");
    expect(cases.filter((file) => !index.includes(`"./${file}"`))).toEqual([]);
  });
});
