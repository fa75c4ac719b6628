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
import { writeLaunchers } from "../../scripts/distribution/launchers.ts";
import TABLE from "../../scripts/programs.json" with { type: "json" };

/* The shell files cannot import scripts/programs.json, so these tests compare them with it. */

const ROOT = join(import.meta.dirname, "../..");
const COMMANDS = Object.values(TABLE).flatMap(({ main, commands }) =>
  Object.entries<{ script: string }>(commands).map(([command, { script }]) => ({ main, command, script })),
);
const STOPS = COMMANDS.filter(({ command }) => command.startsWith("stop"));
/** Stands in for Node.js, and prints the program that it should run, with its arguments. */
const FAKE_NODE = `#!/bin/sh
if [ "$1" = --version ]; then echo v99.0.0; exit; fi
while [ "\${1#--}" != "$1" ]; do shift; done
echo "$@"
`;

let home: string;
const run = (file: string, ...args: string[]) =>
  execFileSync(join(home, file), args, { encoding: "utf8", stdio: "pipe" });
const FROM_SOURCES = { env: { ...process.env, RINGTIDE_RUN_SOURCES: "1" }, encoding: "utf8" } as const;

function writeFakeNode(path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, FAKE_NODE, { mode: 0o755 });
}

beforeAll(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), "ringtide-programs-")));
  for (const folder of ["bin", "sbin"]) cpSync(join(ROOT, folder), join(home, folder), { recursive: true });
  for (const file of [
    "node_modules/.bin/node",
    "node_modules/.package-lock.json",
    ".tsbuild/dist/programs/node.js",
    ...COMMANDS.map(({ main }) => main),
  ])
    writeFakeNode(join(home, file));
});
afterAll(() => rmSync(home, { recursive: true }));

it("the table has exactly the scripts of sbin", () => {
  expect(["lib.sh", ...COMMANDS.map(({ script }) => script)].sort()).toEqual(readdirSync(join(ROOT, "sbin")).sort());
});

it.each(COMMANDS)("$script and ringtide $command start the launcher with that command", ({ main, command, script }) => {
  expect(existsSync(join(ROOT, main))).toBe(true);
  const expected = `${home}/.tsbuild/dist/programs/ringtide.js ${command} -x\n`;
  expect([run(`sbin/${script}`, "-x"), run("bin/ringtide", command, "-x")]).toEqual([expected, expected]);
  const fromSources = execFileSync(join(home, "sbin", script), ["-x"], FROM_SOURCES);
  expect(fromSources).toBe(`${home}/scripts/launcher.ts ${command} -x\n`);
});

it.each(STOPS)("$script works in a checkout without node_modules", ({ script }) => {
  const bare = join(home, "bare");
  mkdirSync(join(bare, "packages"), { recursive: true });
  for (const path of ["sbin", "package.json"]) cpSync(join(ROOT, path), join(bare, path), { recursive: true });
  expect(run(`bare/sbin/${script}`, "--home", bare)).toMatch(/^no [\w ]+ of .*bare runs\n$/);
  expect(run(`bare/sbin/${script}`, "--version")).toMatch(/^\d+\.\d+\.\d+\n$/);
});

it("an archive has a script for each command, which passes on its arguments", () => {
  const root = join(home, "archive");
  for (const file of ["node_modules/.bin/node", "dist/programs/ringtide.js"]) writeFakeNode(join(root, file));
  writeLaunchers(root, "linux");
  for (const { command, script } of COMMANDS)
    expect(run(`archive/sbin/${script}`, "-x")).toBe(`${root}/dist/programs/ringtide.js ${command} -x\n`);

  writeLaunchers(root, "windows");
  expect(readdirSync(join(root, "bin"))).toEqual(["ringtide.cmd"]);
  expect(readdirSync(join(root, "sbin"))).toHaveLength(COMMANDS.length);
  for (const { command, script } of COMMANDS) {
    const text = readFileSync(join(root, "sbin", script.replace(".sh", ".bat")), "utf8");
    expect(text).toContain(`ringtide.js" ${command} %*\r\n`);
    // cmd.exe can miss a label in a file with Unix line ends.
    expect(text).not.toMatch(/(?<!\r)\n/);
  }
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

  const fromSources = { status: 0, stdout: `${home}/scripts/launcher.ts nodetool\n` };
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
