import { existsSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { BENCH } from "../../bench/programs.ts";
import { GENERATE } from "../../scripts/generators.ts";
import { ROOT, type Script } from "../../scripts/named-programs.ts";
import { ROBUSTNESS } from "../robustness/programs.ts";
import { PAGES } from "./pages.ts";

const NAMED: Readonly<Record<string, Script>> = { bench: BENCH, generate: GENERATE, robustness: ROBUSTNESS };

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");
const filesOf = ({ programs }: Script): string[] =>
  Object.values(programs).flatMap(({ file, args = [] }) => [file, ...args.filter((arg) => arg.endsWith(".ts"))]);

it("the programs of the npm scripts name only files that exist", () => {
  const files = Object.values(NAMED).flatMap(filesOf);
  expect(files.filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
});

it("npm run bench has a name for every benchmark", () => {
  const benchmarks = globSync("bench/{cluster,parts,peers}/*.ts", { cwd: ROOT });
  expect(filesOf(BENCH)).toEqual(expect.arrayContaining(benchmarks));
});

it("npm run generate runs every test that writes generated files", () => {
  const tests = globSync(["packages/*/test/**/*.test.ts", "test/**/*.test.ts"], { cwd: ROOT });
  const writing = tests.filter((file) => /"UPDATE_(?:GENERATED|SCENARIOS)"|compareWithManual\(/.test(read(file)));
  expect(filesOf(GENERATE)).toEqual(expect.arrayContaining(writing));
});

it("the documentation names only npm scripts and programs that exist", () => {
  const manifests = globSync(["package.json", "packages/*/package.json"], { cwd: ROOT });
  const scripts = manifests.flatMap((path) => Object.keys(JSON.parse(read(path)).scripts ?? {}));
  const exists = (script: string, name: string | undefined): boolean =>
    scripts.includes(script) && (name === undefined || !(script in NAMED) || name in (NAMED[script]?.programs ?? {}));
  const unknown = PAGES.filter((page) => page !== "CHANGELOG.md").flatMap((page) =>
    Array.from(read(page).matchAll(/(?<=^|`|=\S+ )npm run (?:-\S+ )*([a-z][\w:-]*)(?: -- ([a-z][\w-]*))?/gm))
      .filter(([, script = "", name]) => !exists(script, name))
      .map(([command]) => `${page}: ${command}`),
  );
  expect(unknown).toEqual([]);
});

it("npm pack finds every tsconfig file in Docker's build context", () => {
  // The bundler follows all references of tsconfig.json, and fails if one is missing.
  const included = globSync(["tsconfig*.json", "packages/*/test/tsconfig.json"], { cwd: ROOT }).map(
    (name) => `!${name}`,
  );
  expect(read(".dockerignore").split("\n")).toEqual(expect.arrayContaining(included));
});
