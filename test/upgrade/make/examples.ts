import { globSync, readFileSync, writeFileSync } from "node:fs";
import { splitStatements } from "@ringtide/sql";

/** The pages that contain example programs, and the names under which the programs are stored. */
const SOURCES = {
  "README.md": "readme",
  "docs/client.md": "manual",
  "packages/client/README.md": "package-readme",
} as const;

const BLOCK = /```(\w+)\n([\s\S]*?)```/g;
/** Replaced by a constant, because a program must print the same output every time. */
const NOW = /new Date\(\)/g;
const ADDRESS = /"127\.0\.[01]\.1:\d+"/g;

const blocksOf = (text: string, language: string): string[] =>
  Array.from(text.matchAll(BLOCK))
    .filter(([, name]) => name === language)
    .map(([, , code = ""]) => code);

/** A code block that does not connect is only a fragment. */
const isComplete = (code: string): boolean => code.startsWith("import ") && code.includes("await connect(");

/** Writes the complete programs of a version's documentation as files that take the address of a node. */
export function writeExamples(checkout: string, target: string): void {
  for (const [source, name] of Object.entries(SOURCES)) {
    const programs = blocksOf(readFileSync(`${checkout}/${source}`, "utf8"), "ts").filter(isComplete);
    if (programs.length !== 1) throw new Error(`${source} has ${programs.length} programs: one is expected`);
    writeFileSync(
      `${target}/${name}.ts`,
      programs.join("").replace(ADDRESS, 'process.argv[2] ?? ""').replace(NOW, "new Date(0)"),
    );
  }
}

/** The optional parts of a statement. */
const OPTIONAL = / \[(path|LIMIT n|OFFSET m|GROUP BY LEVEL = n)\]/g;

/** Extracts the statements from the manual's SQL page, which has one per line. */
export function statementsOf(checkout: string): string[] {
  return blocksOf(readFileSync(`${checkout}/docs/sql.md`, "utf8"), "sql")
    .flatMap((block) => block.split("\n"))
    .map((line) =>
      line
        .replace(/\s+-- .*/, "")
        .replace(OPTIONAL, "")
        .trim(),
    )
    .filter((line) => line !== "");
}

/** In a block without semicolons, a statement begins at each line that is not indented and continues no other. */
const NEXT_STATEMENT = /\n(?!\s|(?:BEGIN|END|FROM|GROUP|INTO|RESAMPLE|WHERE)\b)/;

function statementsOfBlock(block: string): string[] {
  const { statements, rest } = splitStatements(block.replace(OPTIONAL, ""));
  return [...statements, ...rest.split(NEXT_STATEMENT)].map((text) => text.trim()).filter((text) => text !== "");
}

/** Writes the SQL examples of a version's whole manual, by page. */
export function writeManualStatements(checkout: string, file: string): void {
  const pages: Record<string, string[]> = {};
  for (const page of globSync(["README.md", "docs/*.md"], { cwd: checkout }).sort()) {
    const statements = blocksOf(readFileSync(`${checkout}/${page}`, "utf8"), "sql").flatMap(statementsOfBlock);
    if (statements.length > 0) pages[page] = statements;
  }
  writeFileSync(file, `${JSON.stringify(pages, null, 2)}\n`);
}
