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
const FAKE_NODE = `#!/bin/sh
if [ "$1" = --version ]; then echo v99.0.0; exit; fi
while [ "\${1#--}" != "$1" ]; do shift; done
echo "$1"
`;

let home: string;
const run = (file: string, ...args: string[]) =>
  execFileSync(join(home, file), args, { encoding: "utf8", stdio: "pipe" });
const bundleOf = (name: string) => `${home}/.tsbuild/dist/programs/${name}.js\n`;
const FROM_SOURCES = { env: { ...process.env, RINGTIDE_RUN_SOURCES: "1" }, encoding: "utf8" } as const;

beforeAll(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), "ringtide-programs-")));
  for (const folder of ["bin", "sbin"]) cpSync(join(ROOT, folder), join(home, folder), { recursive: true });
  for (const file of [
    "node_modules/.bin/node",
    "node_modules/.package-lock.json",
    ".tsbuild/dist/programs/node.js",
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
  ({ name, main, command, script }) => {
    expect(existsSync(join(ROOT, main))).toBe(true);
    expect([run(`sbin/${script}`), run("bin/ringtide", command)]).toEqual(Array(2).fill(bundleOf(name)));
    expect(execFileSync(join(home, "sbin", script), FROM_SOURCES)).toBe(`${join(home, main)}\n`);
  },
);

it.each(STOPS)("$script and $command stop $name", ({ name, main, command, script }) => {
  const pattern = `'${main}|dist/programs/${name}.js'`.replaceAll(".", "[.]");
  expect(readFileSync(join(ROOT, "sbin", script), "utf8")).toContain(pattern);
  expect(run("bin/ringtide", command, "--help")).toContain(`Usage: ${script}`);
});

it("an edited checkout never runs an outdated bundle", () => {
  const node = join(home, "node_modules/.bin/node");
  const source = join(home, TABLE.node.main);
  const added = join(home, "packages/server/src/added.ts");
  onTestFinished(() => writeFileSync(node, FAKE_NODE));
  const start = () => spawnSync(join(home, "sbin/nodetool.sh"), { encoding: "utf8" });
  const builds = () => start().stderr.includes("bundle-checkout.ts");
  const edits = [
    () => writeFileSync(source, "a"),
    () => {
      writeFileSync(source, "b");
      utimesSync(source, 1, 1);
    },
    () => writeFileSync(added, ""),
    () => rmSync(added),
    () => writeFileSync(join(home, "node_modules/.package-lock.json"), "{}"),
  ];
  for (const edit of edits) {
    edit();
    expect([builds(), builds()]).toEqual([true, false]);
  }

  const fromSources = { status: 0, stdout: `${join(home, TABLE.nodetool.main)}\n` };
  const duringBuild = (command: string) =>
    writeFileSync(node, `${FAKE_NODE}case "$1" in *bundle-checkout.ts) ${command} ;; esac\n`);
  writeFileSync(source, "c");
  duringBuild("exit 1");
  expect(start()).toMatchObject({ ...fromSources, stderr: expect.stringContaining("warning: cannot bundle") });
  expect(start()).toMatchObject({ ...fromSources, stderr: "" });
  // The failed build may have replaced some files, so undoing the edit does not make the bundles current.
  writeFileSync(source, "b");
  duringBuild(`echo d >> '${source}'`);
  expect(start()).toMatchObject(fromSources);
});
