import { execFileSync } from "node:child_process";
import { loadAverage } from "./usage.ts";

/** The context needed to interpret a run's figures: the commit, and the load average at the start. */
export interface Header {
  readonly commit: string;
  readonly loadAtStart: string;
}

export function printHeader(): Header {
  const header = { commit: commitOfSources(), loadAtStart: loadAverage() };
  console.log(`commit ${header.commit}, machine load ${header.loadAtStart}`);
  return header;
}

/** Returns the short commit hash, with a suffix if there are uncommitted changes to the code. */
function commitOfSources(): string {
  const git = (...args: string[]) => execFileSync("git", args, { cwd: import.meta.dirname, encoding: "utf8" }).trim();
  try {
    // A resumed `publish` has already changed its own output.
    const outputs = ["bench/published.json", "*.md"].map((path) => `:(top,exclude)${path}`);
    const isChanged = git("status", "--porcelain", "--untracked-files=no", "--", ":/", ...outputs) !== "";
    return `${git("rev-parse", "--short", "HEAD")}${isChanged ? " with changes" : ""}`;
  } catch {
    return "unknown";
  }
}
