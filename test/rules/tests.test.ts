import { existsSync, globSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { PROJECT } from "../support/scripts.ts";

/** The rules of CONTRIBUTING.md for tests, as far as the text of a file shows them. */

const paths = (...patterns: string[]): string[] => globSync(patterns, { cwd: PROJECT }).sort();

/** A file without its comments. */
const codeOf = (path: string): string =>
  readFileSync(join(PROJECT, path), "utf8").replace(/^\s*\/\*[\s\S]*?\*\/|(?:^|\s)\/\/.*/gm, "");

const TESTS = paths("{test,packages/*/test}/**/*.test.ts").filter((path) => !path.startsWith("test/rules/"));
const OUTSIDE_CI = /^test\/(?:faults|robustness|machine)\/|\.(?:faults|machine)\.test\.ts$/;
/** With the modules from which smoke and feature tests take their cases. */
const IN_CI = [...new Set([...TESTS, ...paths("test/{smoke,e2e}/**/*.ts")])].filter((path) => !OUTSIDE_CI.test(path));
const UNIT = TESTS.filter((path) => path.startsWith("packages/") && !/\.\w+\.test\.ts$/.test(path));
const SIMULATED = TESTS.filter((path) => /\.(?:model|sim|long)\.test\.ts$/.test(path));

function matching(files: readonly string[], pattern: RegExp): string[] {
  expect(files.length).toBeGreaterThan(10);
  return files.filter((path) => pattern.test(codeOf(path)));
}

describe("the layout of the tests", () => {
  it("has no loose files in test/", () => {
    const entries = readdirSync(join(PROJECT, "test"), { withFileTypes: true });
    expect(entries.filter((entry) => !entry.isDirectory()).map(({ name }) => name)).toEqual([]);
  });

  it("puts each file in a tier, because no command would run any other", () => {
    const inFolder = /^test\/(?:smoke|upgrade|e2e\/[^/]+|faults|robustness|machine)\//;
    const inPackage = /^packages\/.*\/[^./]+(?:\.(?:model|sim|long|e2e|faults|machine))?\.test\.ts$/;
    expect(TESTS.filter((path) => !inFolder.test(path) && !inPackage.test(path))).toEqual([]);
  });

  it("has tests in each package", () => {
    const packages = paths("packages/*").filter((path) => existsSync(join(PROJECT, path, "package.json")));
    expect(packages.filter((path) => !TESTS.some((test) => test.startsWith(`${path}/`)))).toEqual([]);
  });

  it("starts no simulated node in a unit test", () => {
    expect(matching(UNIT, /\b(?:new VirtualNodes|new SimCluster|SimCluster\.\w+|backingUp|exporting)\(/)).toEqual([]);
  });

  it("starts no real node in a unit test or a simulated one", () => {
    const real = /(?<!expect\()\b(?:startTestCluster|sharedCluster|startCluster|startTestNode|chooseAddresses)\(/;
    expect(matching([...UNIT, ...SIMULATED], real)).toEqual([]);
  });
});

describe("every test", () => {
  it("takes its randomness from SEED", () => {
    expect(matching(TESTS, /Math\.random|\brandom(?:Int|Bytes|Fill\w*)\(|env\b.{1,3}\w+_SEED\b/)).toEqual([]);
  });

  it("runs once, without retries", () => {
    expect(matching(TESTS, /\b(?:it|test|describe)\b.*\{[^{}]*\b(?:retry|repeats): \d/)).toEqual([]);
  });
});

describe("a test that CI runs", () => {
  it("does not sleep: it waits with eventually, or lets time pass with letTimePass", () => {
    expect(matching(IN_CI, /(?<![.\w"])setTimeout\b/)).toEqual([]);
  });

  it("has no time limit of its own", () => {
    expect(matching(IN_CI, /\btimeout: |\bvi\.wait(?:For|Until)\b|^ {0,2}\}, [\d_]{4,}\);$|\{ limitMs: \d/m)).toEqual(
      [],
    );
  });

  it("measures real time or memory only to judge it where checksSpeed is true", () => {
    const measuring = matching(IN_CI, /\bperformance\.now\(|\bprocess\.(?:hrtime|memoryUsage|cpuUsage)\b/);
    const withUpperBound = measuring.filter((path) =>
      /(?:now\(\)|Ms\b|Usage|Bytes\b).*\.toBeLessThan/.test(codeOf(path)),
    );
    expect(withUpperBound.filter((path) => !/\bchecksSpeed\b/.test(codeOf(path)))).toEqual([]);
  });
});
