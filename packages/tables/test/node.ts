import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "@ringtide/testkit/testing";
import { onTestFinished } from "vitest";

/** Starts a node for the current test, and returns its client address. */
export async function startNode(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "tables-"));
  const local = (...args: string[]): void =>
    void execFileSync(join(import.meta.dirname, "../../../bin/ringtide"), ["local", ...args, "--dir", directory]);
  local("start", "--nodes", "1", "--base-port", `${await freePorts(10)}`, "--ports-per-node", "10");
  onTestFinished(() => local("stop"));
  return JSON.parse(readFileSync(join(directory, "cluster.json"), "utf8")).nodes[0].rpc;
}
