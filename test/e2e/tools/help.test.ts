import { execFile } from "node:child_process";
import { globSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";
import { PROJECT } from "../../support/scripts.ts";

const SCRIPTS = globSync("sbin/*.sh", { cwd: PROJECT }).filter((path) => path !== "sbin/lib.sh");

describe("the scripts in sbin", () => {
  it.each(SCRIPTS.sort())("%s has a help text", async (path) => {
    // Skip the bundles that other tests use, to check that each program also starts from its source.
    const env = { ...process.env, NODE_OPTIONS: "" };
    const { stdout } = await promisify(execFile)(join(PROJECT, path), ["--help"], { cwd: PROJECT, env });
    expect(stdout).toContain(path.slice("sbin/".length));
  });
});
