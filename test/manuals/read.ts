import { readFileSync } from "node:fs";
import { join } from "node:path";

export const FILES = ["plant.txt", "clauses.txt", "windows.txt", "functions.txt", "into.txt", "tags.txt"];
/** What Ringtide refuses. */
export const REFUSED = "refused.txt";

/** A statement of IoTDB's manuals. */
export interface Shown {
  readonly sql: string;
  /** Who asks it: `ringtide` is our own shell, the others are releases of IoTDB whose manuals have the statement. */
  readonly askers: readonly string[];
  /** What the manual prints: the names of the columns, then the rows. Left out: nothing. */
  readonly answer: readonly (readonly string[])[] | undefined;
  /** The manual shows that it is an error. */
  readonly isError: boolean;
}

/** Statements that the manuals show with the same data. */
export interface Example {
  readonly name: string;
  readonly setup: readonly string[];
  readonly statements: readonly Shown[];
}

/*
 * An example begins with `## name`. The statements up to `as` make its data, and those behind it are asked as each of these
 * clients. A line with `|` has a row of the answer, and `!` stands for an error. A line with `--` is a remark.
 */
export function readExamples(file: string): readonly Example[] {
  const text = readFileSync(join(import.meta.dirname, file), "utf8");
  return text.split(/^## /m).slice(1).map(exampleOf);
}

function exampleOf(text: string): Example {
  const [name = "", ...lines] = text.split("\n");
  const setup: string[] = [];
  const statements: { sql: string; askers: readonly string[]; answer?: string[][]; isError: boolean }[] = [];
  let askers: readonly string[] = [];
  for (const line of lines.filter((one) => one !== "" && !one.startsWith("--"))) {
    const last = statements.at(-1);
    if (line.startsWith("as ")) askers = line.split(" ").slice(1);
    else if (askers.length === 0) setup.push(line);
    else if (last !== undefined && line === "!") last.isError = true;
    else if (last !== undefined && line.startsWith("|"))
      last.answer = [...(last.answer ?? []), line.slice(2).split(" | ")];
    else statements.push({ sql: line, askers, isError: false });
  }
  return { name, setup, statements: statements.map((one) => ({ answer: undefined, ...one })) };
}
