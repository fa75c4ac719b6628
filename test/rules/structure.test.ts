import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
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
    const all = readdirSync(join(ROOT, "packages", name, "src")).filter((room) => !/^(?:index|main)\.ts$/.test(room));
    const withLevel = levels.flat().flatMap((rooms) => rooms.split("|"));
    expect(withLevel.sort(), name).toEqual(all.sort());
  }
});

it("the structure check refuses an import against the order of the folders, also one of a type", async () => {
  const root = mkdtempSync(join(tmpdir(), "ringtide-structure-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const fileOf = (room: string) => (room.endsWith(".ts") ? room : `${room}/planted.ts`);
  const plant = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  const wrong = ROOMS.flatMap(([name, levels]) => {
    const [first = "", second = "", ...higher] = levels.map(([rooms = ""]) => fileOf(rooms.replace(/[|].*/, "")));
    const source = `packages/${name}/src`;
    const top = higher.at(-1) ?? "";
    plant(`${source}/${top}`, "export type A = number;\nexport const a = 1;\n");
    const up = (path: string) => relative(dirname(path), top).replace(/^(?=\w)/, "./");
    plant(`${source}/${first}`, `import type { A } from "${up(first)}";\nexport type B = A;\n`);
    plant(`${source}/${second}`, `import { a } from "${up(second)}";\nexport const b = a;\n`);
    return [first, second].map((from) => `${source}/${from} imports ${source}/${top}`);
  });
  cpSync(join(ROOT, "tsconfig.base.json"), join(root, "tsconfig.base.json"));
  const program = join(ROOT, "node_modules/.bin/depcruise");
  const flags = ["packages", "--config", join(ROOT, ".dependency-cruiser.cjs"), "--output-type", "json"];
  const { stdout } = await promisify(execFile)(program, flags, { cwd: root });
  const { violations } = (JSON.parse(stdout) as { summary: { violations: { from: string; to: string }[] } }).summary;
  expect(violations.map(({ from, to }) => `${from} imports ${to}`).sort()).toEqual(wrong.sort());
});
