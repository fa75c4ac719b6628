import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

export interface Checkout {
  readonly directory: string;
  /** As in "0.4.0 (24583581)". */
  readonly title: string;
}

/**
 * Returns a checkout of a commit, and installs it in the user's cache on first use. The bundles in
 * test/upgrade/versions would not do: they lack the start scripts, which decide how a release runs.
 */
export function checkoutOf(commit: string): Checkout {
  const root = join(import.meta.dirname, "../..");
  const revision = ["rev-parse", "--verify", "--short=8", `${commit}^{commit}`];
  const hash = execFileSync("git", revision, { cwd: root, encoding: "utf8" }).trim();
  const parent = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "ringtide/releases");
  const directory = join(parent, hash);
  if (!existsSync(directory)) {
    console.log(`installing commit ${hash} in ${directory}`);
    mkdirSync(parent, { recursive: true });
    // The rename keeps an interrupted installation from being used later.
    const partial = mkdtempSync(`${directory}-`);
    try {
      const archive = join(partial, "sources.tar");
      execFileSync("git", ["archive", "--output", archive, hash], { cwd: root });
      execFileSync("tar", ["-xf", archive], { cwd: partial });
      rmSync(archive);
      execFileSync("npm", ["ci", "--prefix", partial, "--no-audit", "--no-fund"], { cwd: partial });
      renameSync(partial, directory);
    } finally {
      rmSync(partial, { recursive: true, force: true });
    }
  }
  const { version } = JSON.parse(readFileSync(join(directory, "package.json"), "utf8")) as { version: string };
  return { directory, title: `${version} (${hash})` };
}
