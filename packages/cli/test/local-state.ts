import { rmSync } from "node:fs";
import { onTestFinished } from "vitest";
import { destroyCluster, type LocalClusterState } from "../src/index.ts";
import { temporaryDirectory } from "./test-node.ts";

/** A directory for a local cluster. Both are removed after the test. */
export function directory(): string {
  const made = temporaryDirectory();
  onTestFinished(async () => {
    await destroyCluster(made);
    rmSync(made, { recursive: true, force: true });
  });
  return made;
}

/** The state of a cluster of two nodes that never ran. */
export function stateIn(path: string): LocalClusterState {
  const nodes = [1, 2].map((number) => ({
    number,
    pid: 0,
    dataDirectory: `${path}/node-${number}/data`,
    logFile: `${path}/node-${number}/node.log`,
    rpc: `127.0.0.1:${number}4`,
    meta: `127.0.0.1:${number}0`,
    data: `127.0.0.1:${number}2`,
  }));
  return { format: 1, directory: path, replicas: 2, flags: {}, nodes };
}
