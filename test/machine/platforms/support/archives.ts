import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { VERSION } from "@ringtide/common";
import { PROJECT } from "../../../support/scripts.ts";

/** Returns the path of an archive. It is built once per run, unless ARCHIVES names a directory with finished archives. */
export function archiveOf(platform: "linux-x64" | "linux-arm64" | "win-x64", name = "ringtide"): string {
  const isWindows = platform === "win-x64";
  const given = process.env["ARCHIVES"];
  const directory = given ?? join(tmpdir(), "archives");
  const path = resolve(directory, `${name}-${VERSION}-${platform}.${isWindows ? "zip" : "tar.gz"}`);
  if (given === undefined && !existsSync(path)) {
    // Only Windows is tested with the second archive.
    const flags = ["--platform", platform, "--out", directory, ...(isWindows ? [] : ["--no-tables"])];
    execFileSync("npm", ["run", "archives", "--", ...flags], { cwd: PROJECT });
  }
  return path;
}
