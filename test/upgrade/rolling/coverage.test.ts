import { existsSync, readdirSync } from "node:fs";
import { expect, it } from "vitest";
import { UPGRADE_CASES } from "../cases/index.ts";
import { releaseOf } from "../support/releases.ts";
import { VERSIONS } from "../support/versions.ts";

// Each version has its own file, because only separate files run in parallel.
it("has a rolling upgrade from every version", () => {
  const missing = readdirSync(VERSIONS).filter((version) => !existsSync(`${import.meta.dirname}/${version}.test.ts`));
  expect(missing).toEqual([]);
});

it("runs every file of cases/ in the rolling upgrade of a release", () => {
  const releases = readdirSync(VERSIONS).map((version) => releaseOf(version).number);
  const running = UPGRADE_CASES.filter(({ release }) => releases.includes(release)).map(({ name }) => `${name}.ts`);
  expect(readdirSync(`${import.meta.dirname}/../cases`).sort()).toEqual([...running, "index.ts"].sort());
});
