import { existsSync, readdirSync } from "node:fs";
import { expect, it } from "vitest";
import { VERSIONS } from "../support/versions.ts";

// Each version has its own file, because only separate files run in parallel.
it("has a rolling upgrade from every version", () => {
  const missing = readdirSync(VERSIONS).filter((version) => !existsSync(`${import.meta.dirname}/${version}.test.ts`));
  expect(missing).toEqual([]);
});
