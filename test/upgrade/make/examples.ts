import { readFileSync, writeFileSync } from "node:fs";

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
