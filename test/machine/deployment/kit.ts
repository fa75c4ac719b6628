import { execFile } from "node:child_process";
import { resolve } from "node:path";
import { promisify } from "node:util";
import { PROJECT, temporaryDirectory } from "../../support/scripts.ts";
import { Page } from "./page.ts";

/* The files that the offline machines install. They are built on the host, which can reach npm's registry. */

/** The test's own NODE_OPTIONS would replace the installed programs. */
const { NODE_OPTIONS: _, ...inherited } = process.env;
export const HOST_ENVIRONMENT = inherited;

export async function onHost(script: string, cwd: string, ...args: readonly string[]): Promise<string> {
  const env = { ...HOST_ENVIRONMENT, npm_config_prefer_offline: "true" };
  return (await promisify(execFile)("bash", ["-ec", script, "bash", ...args], { cwd, env })).stdout.trim();
}

let built: Promise<string> | undefined;

async function buildArchives(): Promise<string> {
  const directory = temporaryDirectory();
  await onHost('npm run archives -- --platform linux-x64 --out "$1"', PROJECT, directory);
  return directory;
}

/** Returns the directory with the x64 archives: ARCHIVES, or else one that is built once and ends with the run. */
export async function archives(): Promise<string> {
  const given = process.env["ARCHIVES"];
  if (given !== undefined) return resolve(given);
  built ??= buildArchives();
  return built;
}

/** Commits the working tree to a new repository, and types "Build" of docs/install.md in it. Returns its path. */
export async function builtCheckout(): Promise<string> {
  const checkout = temporaryDirectory();
  const copy = `git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$1"
    cd "$1" && git init -q && git add -A && git -c user.name=test -c user.email=test@example.invalid commit -qm Test`;
  await onHost(copy, PROJECT, checkout);
  await onHost(new Page("docs/install.md").blocks("Build").join(""), checkout);
  return checkout;
}
