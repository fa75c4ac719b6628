import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ROOT } from "../../scripts/named-programs.ts";

const MAX_WORDS = 90_000;
const MAX_RELEASE_LINES = 85;

const read = (page: string): string => readFileSync(join(ROOT, page), "utf8");
const MANUAL = globSync(["README.md", "docs/*.md"], { cwd: ROOT }).sort();

/** Code, link targets and the generated figures are not prose. */
const NOT_PROSE = /```.*?```|`[^`\n]*`|\]\([^)]*\)|<!-- (?:generated: run|begin of the figures).*?<!-- end/gs;
const pagesWith = (pattern: RegExp): string[] =>
  MANUAL.filter((page) => pattern.test(read(page).replace(NOT_PROSE, "")));

it("the manual stays short", () => {
  expect(MANUAL.flatMap((page) => read(page).trim().split(/\s+/)).length).toBeLessThan(MAX_WORDS);
});

it("the manual names no release before the previous one", () => {
  // A release is also a value of the key hold_upgrade_at.
  expect(pagesWith(/(?<!one of none, |0\.4\.0, |[\d.])0\.[1-5]\.0(?!\.?\d)/)).toEqual([]);
});

it("the commands of the manual name the files of the current version", () => {
  const { version } = JSON.parse(read("package.json")) as { version: string };
  const texts = [...MANUAL, "conf/winsw/ringtide.xml"].map(read).join("\n");
  expect(new Set(texts.match(/(?<=\bringtide-(?:tables-)?)\d+\.\d+\.\d+/g))).toEqual(new Set([version]));
});

it('the manual says "database", and explains "storage group" on one page', () => {
  expect(pagesWith(/[Ss]torage\s+group/)).toEqual(["docs/concepts.md"]);
});

it("each release in the changelog fits on two screens", () => {
  const releases = read("CHANGELOG.md").split("\n## ");
  expect(Math.max(...releases.map((text) => text.split("\n").length))).toBeLessThanOrEqual(MAX_RELEASE_LINES);
});
