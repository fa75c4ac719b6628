import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { PROJECT } from "./scripts.ts";

/** Checks that a page of the manual has this table between two markers. `npm run generate` writes it there. */
export function compareWithManual(name: string, [begin, end]: readonly [string, string], table: string): void {
  const path = join(PROJECT, "docs", name);
  const [before = "", rest = ""] = readFileSync(path, "utf8").split(begin);
  const made = `${before}${begin}\n\n${table.trim()}\n\n${end}${rest.slice(rest.indexOf(end) + end.length)}`;
  if (process.env["UPDATE_GENERATED"] === "1") writeFileSync(path, made);
  expect(readFileSync(path, "utf8")).toBe(made);
}
