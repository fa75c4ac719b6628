/** `npm run generate -- figures` writes the figures of bench/published.json into the pages of figures and the READMEs. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CHINESE, ENGLISH, headlines } from "./figures/headlines.ts";
import type { Published } from "./figures/published.ts";
import { TABLES } from "./figures/tables.ts";
import { ROOT } from "./named-programs.ts";

const README_BEGIN = "<!-- begin of the figures: npm run generate -- figures -->";
const README_END = "<!-- end of the figures -->";
const FURTHER_TABLES = ["protocols", "history", "threads", "sync"];

/** Replaces the text between two markers. Each marker must occur exactly once in the page. */
function placeBetween(page: string, begin: string, end: string, text: string): string {
  const [before, ...afterBegin] = page.split(begin);
  const [, ...afterEnd] = afterBegin[0]?.split(end) ?? [];
  if (afterBegin.length !== 1 || afterEnd.length !== 1)
    throw new Error(`the page needs '${begin}' and '${end}' once each`);
  return `${before}${begin}\n\n${text}\n\n${end}${afterEnd[0]}`;
}

function withTables(page: string, run: Published, isWanted: (name: string) => boolean): string {
  return Object.entries(TABLES)
    .filter(([name]) => isWanted(name))
    .reduce(
      (text, [name, textOf]) => placeBetween(text, `<!-- generated: ${name} -->`, `<!-- end: ${name} -->`, textOf(run)),
      page,
    );
}

/** For each page, a function that returns its text with the figures of `run`. */
export const FILLERS: Readonly<Record<string, (page: string, run: Published) => string>> = {
  "docs/benchmarks.md": (page, run) => withTables(page, run, (name) => !FURTHER_TABLES.includes(name)),
  "docs/internals/figures.md": (page, run) => withTables(page, run, (name) => FURTHER_TABLES.includes(name)),
  "README.md": (page, run) => placeBetween(page, README_BEGIN, README_END, headlines(run, ENGLISH)),
  "README.zh-CN.md": (page, run) => placeBetween(page, README_BEGIN, README_END, headlines(run, CHINESE)),
};

export const readPublished = (): Published => JSON.parse(readFileSync(join(ROOT, "bench/published.json"), "utf8"));

export function writeFigures(): void {
  const run = readPublished();
  // Fills all pages before it writes any, so that a missing figure cannot leave pages of two runs.
  const filled = Object.entries(FILLERS).map(([name, fill]) => {
    const path = join(ROOT, name);
    return { path, text: fill(readFileSync(path, "utf8"), run) };
  });
  for (const { path, text } of filled) writeFileSync(path, text);
}

if (import.meta.main) writeFigures();
