import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import TABLE from "../../scripts/programs.json" with { type: "json" };

/* The shell files cannot import scripts/programs.json, so these tests compare them with it. */

const ROOT = join(import.meta.dirname, "../..");
const COMMANDS = Object.entries(TABLE).flatMap(([name, { main, commands }]) =>
  Object.entries(commands).map(([command, script]) => ({ name, main, command, script })),
);
const STOPS = COMMANDS.filter(({ command }) => command.startsWith("stop"));
/** Stands in for Node.js, and prints the path of the program that it should run. */
const FAKE_NODE = '#!/bin/sh\nif [ "$1" = --version ]; then echo v99.0.0; else echo "$2"; fi\n';

let home: string;
const run = (file: string, ...args: string[]) => execFileSync(join(home, file), args, { encoding: "utf8" });

beforeAll(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), "ringtide-programs-")));
  for (const folder of ["bin", "sbin"]) cpSync(join(ROOT, folder), join(home, folder), { recursive: true });
  for (const file of [
    "node_modules/.bin/node",
    "node_modules/.package-lock.json",
    ...COMMANDS.map(({ main }) => main),
  ]) {
    mkdirSync(dirname(join(home, file)), { recursive: true });
    writeFileSync(join(home, file), FAKE_NODE, { mode: 0o755 });
  }
});
afterAll(() => rmSync(home, { recursive: true }));

it("the table has exactly the scripts of sbin and the commands of ringtide --help", () => {
  expect(["lib.sh", ...COMMANDS.map(({ script }) => script)].sort()).toEqual(readdirSync(join(ROOT, "sbin")).sort());
  const [, list = ""] = run("bin/ringtide", "--help").split("\n\n");
  const listed = list.match(/(?<=^ {2}|^ {2}[\w-]+, )[\w-]+/gm) ?? [];
  expect([...listed].sort()).toEqual(COMMANDS.map(({ command }) => command).sort());
});

it.each(COMMANDS.filter((one) => !STOPS.includes(one)))(
  "$script and $command run $main",
  ({ main, command, script }) => {
    expect(existsSync(join(ROOT, main))).toBe(true);
    expect([run(`sbin/${script}`), run("bin/ringtide", command)]).toEqual(Array(2).fill(`${join(home, main)}\n`));
  },
);

it.each(STOPS)("$script and $command stop $name", ({ name, main, command, script }) => {
  const pattern = `'${main}|dist/programs/${name}.js'`.replaceAll(".", "[.]");
  expect(readFileSync(join(ROOT, "sbin", script), "utf8")).toContain(pattern);
  expect(run("bin/ringtide", command, "--help")).toContain(`Usage: ${script}`);
});

it("the scripts that start nodes build a missing or outdated console, and continue if that fails", () => {
  const bundle = join(home, ".tsbuild/dist/console/index.html");
  const folders = ["packages/console/src", "packages/console/static", "scripts/distribution", ".tsbuild/dist/console"];
  for (const folder of folders) mkdirSync(join(home, folder), { recursive: true });
  onTestFinished(() => {
    rmSync(join(home, "packages/console"), { recursive: true });
    writeFileSync(join(home, "node_modules/.bin/node"), FAKE_NODE);
  });
  const start = (script: string, ...args: string[]) =>
    spawnSync(join(home, "sbin", script), args, { encoding: "utf8" });
  const builds = (script: string, ...args: string[]) => start(script, ...args).stderr.includes("build-console.ts");
  const building = ["start-node.sh", "add-node.sh", "local-cluster.sh", "quickstart.sh"];
  expect([...building, "nodetool.sh"].filter((script) => builds(script))).toEqual(building);
  expect([builds("start-node.sh", "--help"), builds("local-cluster.sh", "stop")]).toEqual([false, false]);

  writeFileSync(bundle, "");
  expect(builds("start-node.sh")).toBe(false);
  utimesSync(bundle, 1, 1);
  expect(builds("start-node.sh")).toBe(true);

  writeFileSync(join(home, "node_modules/.bin/node"), `${FAKE_NODE}case "$2" in *build-console.ts) exit 1 ;; esac\n`);
  expect(start("start-node.sh")).toMatchObject({
    status: 0,
    stdout: `${join(home, TABLE.node.main)}\n`,
    stderr: expect.stringContaining("warning: cannot build the web console"),
  });
});
