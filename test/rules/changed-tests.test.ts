import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { ROOT } from "../../scripts/named-programs.ts";
import { affectedTests, changedFiles, recentBase } from "../../scripts/test-changed/selection.ts";
import { SLOW_TESTS } from "../support/run/not-in-ci.ts";
import { temporaryDirectory } from "../support/scripts.ts";

const ENTRIES = [
  { files: "test/a{1,2}", packages: ["a"] },
  { files: "test/b{1,2}", packages: ["b", "sbin"] },
];

let root: string;

function edit(...paths: string[]): void {
  for (const path of paths) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    appendFileSync(join(root, path), "line\n");
  }
}

function commitAt(time: string, ...paths: string[]): void {
  edit(...paths);
  const env = { PATH: process.env["PATH"], GIT_COMMITTER_DATE: `2026-01-01T${time}:00Z` };
  const commit = ["-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", time];
  for (const args of [["init"], ["add", "."], commit]) execFileSync("git", args, { cwd: root, env, stdio: "pipe" });
}

const selected = (): string[] => affectedTests(root, ENTRIES, changedFiles(root, recentBase(root)));

beforeEach(() => {
  root = temporaryDirectory();
  commitAt("01:00", "test/a1", "test/a2", "test/b1", "test/b2");
});

afterEach(() => rmSync(root, { recursive: true }));

it("selects the tests of the packages that recent commits have changed", () => {
  commitAt("02:00", "packages/a/src/x.ts");
  commitAt("10:00", "sbin/x.sh", "packages/ab/src/x.ts");
  commitAt("11:00", "packages/a/README.md");
  expect(selected()).toEqual(["test/b1", "test/b2"]);
});

it("selects edited tests first, and then takes turns, beginning with the largest change", () => {
  commitAt("10:00", "packages/a/src/x.ts", "packages/b/src/x.ts");
  edit("test/a2", "packages/b/src/uncommitted.ts");
  expect(selected()).toEqual(["test/a2", "test/b1", "test/a1", "test/b2"]);
});

it("selects all tests without an older commit, and after a change of libraries", () => {
  expect(selected()).toHaveLength(4);
  commitAt("10:00", "package-lock.json");
  expect(selected()).toHaveLength(4);
});

it("each slow test names packages that exist", () => {
  const exists = (name: string) => existsSync(join(ROOT, "packages", name)) || existsSync(join(ROOT, name));
  expect(SLOW_TESTS.filter(({ packages }) => packages.length === 0 || !packages.every(exists))).toEqual([]);
});

it("a change to any package or to the shared test helpers selects slow tests", () => {
  const sources = readdirSync(join(ROOT, "packages")).map((name) => `packages/${name}/src/index.ts`);
  const entries = [{ files: "test/a1", packages: SLOW_TESTS.flatMap(({ packages }) => packages) }];
  const paths = [...sources, "test/support/cluster.ts", "test/robustness/support/node-process.ts"];
  expect(paths.filter((path) => affectedTests(root, entries, [path]).length === 0)).toEqual([]);
});
