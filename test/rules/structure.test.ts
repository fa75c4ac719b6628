import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import PROGRAMS from "../../scripts/programs.json" with { type: "json" };
import { Project } from "../../scripts/structure/imports.ts";
import { violationsOf } from "../../scripts/structure/rules.ts";
import { renderStructure, STRUCTURE_PAGE } from "../../scripts/structure-graph.ts";

const ROOT = join(import.meta.dirname, "../..");
/** For each large package the levels of its folders. */
const ROOMS = Object.entries(
  JSON.parse(readFileSync(join(ROOT, "scripts/room-levels.json"), "utf8")) as Record<string, string[][]>,
);

it("docs/internals/structure.md is what npm run generate makes", () => {
  expect(readFileSync(STRUCTURE_PAGE, "utf8")).toBe(renderStructure());
});

it("every package has a level", () => {
  const levels = JSON.parse(readFileSync(join(ROOT, "scripts/package-levels.json"), "utf8")) as string[][];
  expect(levels.flat().sort()).toEqual(readdirSync(join(ROOT, "packages")).sort());
});

it("every folder of a large package has a level", () => {
  for (const [name, levels] of ROOMS) {
    const all = readdirSync(join(ROOT, "packages", name, "src")).filter((room) => !/^(?:index|main)\.tsx?$/.test(room));
    const withLevel = levels.flat().flatMap((rooms) => rooms.split("|"));
    expect(withLevel.sort(), name).toEqual(all.sort());
  }
});

it("imports follow the rules", () => {
  const files = ["packages", "bench", "scripts", "test"]
    .flatMap((top) =>
      readdirSync(join(ROOT, top), { recursive: true, encoding: "utf8" }).map((path) => join(top, path)),
    )
    .filter((path) => /\.(tsx?|mjs)$/.test(path) && !/\/(generated|assembly|node_modules)\//.test(path));
  expect(files).toContain("packages/raft/src/index.ts");
  expect(violationsOf(ROOT, files)).toEqual([]);
});

it("no program loads DuckDB or PGlite; only the child processes of the tables gateway do", () => {
  const project = new Project(ROOT);
  const enginesOf = (entries: readonly string[]): string[] => {
    const files = new Set(entries);
    const importers: string[] = [];
    for (const file of files)
      for (const { to, specifier, isType } of project.importsOf(file)) {
        if (isType) continue;
        if (/^@(?:duckdb|electric-sql)\//.test(specifier)) importers.push(file);
        else if (/^packages\/.*\.ts$/.test(to)) files.add(to);
      }
    return importers;
  };
  expect(enginesOf(Object.values(PROGRAMS).map(({ main }) => main))).toEqual([]);
  expect(enginesOf(["packages/tables/src/engine/main.ts"])).not.toEqual([]);
});

/** Runs the structure check on a tree of these files, given as path and text, and returns its violations. */
function violationsIn(files: Readonly<Record<string, string>>) {
  const root = mkdtempSync(join(tmpdir(), "ringtide-structure-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return violationsOf(
    root,
    Object.keys(files).filter((path) => !path.endsWith(".json")),
  );
}

it("the structure check refuses an import against the order of the folders, also one of a type", () => {
  const fileOf = (room: string) => (room.endsWith(".ts") ? room : `${room}/planted.ts`);
  const files: Record<string, string> = {};
  const wrong = ROOMS.flatMap(([name, levels]) => {
    const [first = "", second = "", ...higher] = levels.map(([rooms = ""]) => fileOf(rooms.replace(/[|].*/, "")));
    const source = `packages/${name}/src`;
    const top = higher.at(-1) ?? "";
    files[`${source}/${top}`] = "export type A = number;\nexport const a = 1;\n";
    const up = (path: string) => relative(dirname(path), top).replace(/^(?=\w)/, "./");
    files[`${source}/${first}`] = `import type { A } from "${up(first)}";\nexport type B = A;\n`;
    files[`${source}/${second}`] = `import { a } from "${up(second)}";\nexport const b = a;\n`;
    return [first, second].map((from) => `${source}/${from} imports ${source}/${top}`);
  });
  const violations = violationsIn(files);
  expect(violations.map(({ from, to }) => `${from} imports ${to}`).sort()).toEqual(wrong.sort());
});

it("the structure check refuses a cycle of type imports, internal client code in the library, and Node's in the console", () => {
  const cycle = (folder: string) => ({
    [`${folder}/a.ts`]: 'import type { B } from "./b.ts";\nexport type A = B[];\n',
    [`${folder}/b.ts`]: 'import type { A } from "./a.ts";\nexport type B = { a?: A };\n',
  });
  const violations = violationsIn({
    ...cycle("packages/raft/src"),
    ...cycle("test/support"),
    "packages/client/src/index.ts": 'export type { A } from "./internal/index.ts";\n',
    "packages/client/src/internal/index.ts": "export type A = number;\n",
    "packages/proto/src/index.ts": "export type A = number;\nexport const a = 1;\n",
    "packages/console/src/api/type.ts": 'export type { A } from "../../../proto/src/index.ts";\n',
    "packages/console/src/ui/value.tsx": 'export { a } from "../../../proto/src/index.ts";\n',
  });
  expect(violations.map(({ from, rule }) => `${rule} in ${dirname(from)}`).sort()).toEqual([
    "imports form no cycle in packages/raft/src",
    "imports form no cycle in test/support",
    "the client library imports no internal code in packages/client/src",
    "the console imports only types from other packages in packages/console/src/ui",
  ]);
});

it.each([
  ['import "node:fs";', "only adapters and programs import node: modules"],
  ['import pino from "pino";', "a package declares its dependencies"],
  ['export * from "@ringtide/sql";', "a package imports only packages of lower levels"],
  ['await import("@ringtide/sql");', "a package imports only packages of lower levels"],
  ['type Sql = typeof import("@ringtide/sql");', "a package imports only packages of lower levels"],
  ['import "../../common/src/errors.ts";', "other packages are imported through their exports"],
])("the structure check refuses %s in raft", (text, rule) => {
  const violations = violationsIn({
    "packages/raft/package.json": '{"dependencies": {"@ringtide/sql": "*"}, "devDependencies": {"pino": "*"}}',
    "packages/sql/package.json": '{"exports": {".": "./src/index.ts"}}',
    "packages/raft/src/planted.ts": text,
  });
  expect(violations).toMatchObject([{ rule }]);
});
