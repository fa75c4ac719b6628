import { execFile } from "node:child_process";
import { cpSync, globSync, mkdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { PROJECT } from "../../support/scripts.ts";
import { type Client, HERE } from "./kits.ts";

const run = promisify(execFile);

/** Cached by release, because the session checks and the node-loss checks are one program. */
const programs = new Map<string, Promise<string>>();

/**
 * Copies the common and the release-specific sources into one directory, builds them, and returns the program's path.
 * Run Go tools in that directory, and copy an updated go.mod and go.sum back to `go/api-*`.
 */
async function goKit(release: string): Promise<string> {
  const folder = join(PROJECT, `node_modules/.cache/compat/go-${release}`);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  for (const file of globSync(join(HERE, `go/{src,api-${release}}/*`))) cpSync(file, join(folder, basename(file)));
  const program = join(folder, "compat");
  await run("go", ["build", "-mod=readonly", "-buildvcs=false", "-o", program, "."], { cwd: folder });
  return program;
}

function go(release: string, checks: string): Client["build"] {
  return async () => {
    const program = programs.get(release) ?? goKit(release);
    programs.set(release, program);
    return [await program, checks];
  };
}

function session(release: string, statements = release): Client {
  const files = ["select", statements, "templates", "delete"].map((name) => join(HERE, `statements/${name}.txt`));
  return {
    name: `go-${release}`,
    build: go(release, "session"),
    argumentsFor: ({ addresses: [first = ""] }, group) => [first, group, ...files],
  };
}

function nodeLoss(release: string): Client {
  return {
    name: `node-loss-go-${release}`,
    build: go(release, "node-loss"),
    argumentsFor: ({ addresses, pid }, group) => [group, String(pid), ...addresses],
    kills: true,
  };
}

export const GO_CLIENTS: readonly Client[] = [
  // This client does not send its release, so servers treat it as 0.12.
  session("0.13", "0.12"),
  session("2"),
  nodeLoss("0.13"),
  nodeLoss("2"),
];
