/** Finds what has changed in a repository, and the slow tests that cover it. */
import { execFileSync } from "node:child_process";
import { globSync } from "node:fs";
import type { SlowTests } from "../../test/support/run/not-in-ci.ts";

const RECENT_SECONDS = 4 * 3600;
/** A change to the libraries, the common package or the shared test helpers can affect any test. */
const SHARED = /^(package-lock\.json$|packages\/common\/src\/|test\/(robustness\/)?support\/)/;

function git(root: string, ...args: string[]): string {
  return execFileSync("git", args, { cwd: root, encoding: "utf8", maxBuffer: 2 ** 28, input: "" }).trim();
}

/**
 * Returns the last commit that is four hours older than HEAD, because a fresh clone does not know which of its commits
 * are new. Without one, as in a shallow clone, returns the empty tree, so that everything counts as changed.
 */
export function recentBase(root: string): string {
  const headSeconds = Number(git(root, "log", "-1", "--format=%ct"));
  const base = git(root, "rev-list", "-1", "--first-parent", `--min-age=${headSeconds - RECENT_SECONDS}`, "HEAD");
  return base || git(root, "hash-object", "-t", "tree", "--stdin");
}

/** Lists the files that differ from `base`, including uncommitted ones. */
export function changedFiles(root: string, base: string): string[] {
  const tracked = git(root, "diff", "--name-only", "--no-renames", "-z", base, "--");
  const untracked = git(root, "ls-files", "--others", "--exclude-standard", "-z");
  return `${tracked}\0${untracked}`.split("\0").filter(Boolean);
}

function belongsTo(path: string, name: string): boolean {
  return SHARED.test(path) || path.startsWith(`packages/${name}/src/`) || path.startsWith(`${name}/`);
}

/**
 * Returns the test files to run, most relevant first: those that have changed themselves, then those of the packages
 * with the most changed files. The entries take turns, so that a run that is cut short has covered each feature.
 */
export function affectedTests(root: string, entries: readonly SlowTests[], changed: readonly string[]): string[] {
  const tests = entries.flatMap(({ files, packages }) => {
    const changes = changed.filter((path) => packages.some((name) => belongsTo(path, name))).length;
    return globSync(files, { cwd: root })
      .sort()
      .map((path, turn) => ({ path, turn, changes, isEdited: changed.includes(path) }));
  });
  return tests
    .filter(({ changes, isEdited }) => isEdited || changes > 0)
    .sort((a, b) => Number(b.isEdited) - Number(a.isEdited) || a.turn - b.turn || b.changes - a.changes)
    .map(({ path }) => path);
}
