import { readFileSync } from "node:fs";
import { PROJECT } from "../../support/scripts.ts";

const BLOCK = /^```(\w+)\n([\s\S]*?)^```$/gm;

/** The page that the test follows. The commands are read from it, so they cannot become outdated. */
const page = readFileSync(`${PROJECT}/docs/deployment.md`, "utf8");

/** The code blocks of one language below a heading. */
export function blocks(heading: string, language = "sh"): string[] {
  const section = page.split(/^## /m).find((part) => part.startsWith(`${heading}\n`));
  const found = [...(section ?? "").matchAll(BLOCK)].filter(([, name]) => name === language);
  if (found.length === 0) throw new Error(`docs/deployment.md has no block of ${language} below '${heading}'`);
  return found.map(([, , text = ""]) => text);
}

/** The ports in the page's table. */
export function ports(): number[] {
  const rows = page.matchAll(/^\| ([\d, ]+) \| /gm);
  return [...rows].flatMap(([, list = ""]) => list.split(",").map(Number)).sort((a, b) => a - b);
}
