/**
 * Starts three nodes of this checkout or of a release, for benchmarks that compare the two. All nodes stay in the session
 * of this process: Linux shares CPU time by session, so the detached nodes of a local cluster would get more of it.
 */
import { rmSync } from "node:fs";
import { Cluster } from "../../test/robustness/support/cluster.ts";
import { portsFor } from "../../test/support/ports.ts";
import { nodesOfRelease, SEEDS } from "../../test/upgrade/support/released-nodes.ts";
import { ReleasedPrograms } from "../../test/upgrade/support/released-programs.ts";
import { endOnSignal, makeRunDirectory } from "./run-directory.ts";
import type { TargetArguments } from "./target.ts";

export interface RunningBuild {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly logFiles: readonly string[];
  end(): Promise<void>;
}

export async function startCurrent({ dir, set }: TargetArguments): Promise<RunningBuild> {
  const directory = makeRunDirectory(dir);
  const settings = { rpc_port: "0", http_port: "0", ...Object.fromEntries(set.map((pair) => pair.split("=", 2))) };
  const settingsOf = Object.fromEntries([1, 2, 3].map((node) => [node, { data_dirs: `${directory}/node-${node}` }]));
  const cluster = await Cluster.create({ program: "server", settings, settingsOf });
  const end = async (): Promise<void> => {
    await cluster.end();
    rmSync(directory, { recursive: true, force: true });
  };
  endOnSignal(end);
  try {
    for (const node of cluster.nodes) node.start();
    await cluster.ready();
  } catch (error) {
    await end();
    throw error;
  }
  return { name: "current", addresses: cluster.addresses, logFiles: cluster.nodes.map(({ logFile }) => logFile), end };
}

/** `commit` names a directory in test/upgrade/versions. */
export async function startRelease(commit: string, { dir, set }: TargetArguments): Promise<RunningBuild> {
  const ports = await portsFor(SEEDS);
  const programs = new ReleasedPrograms(commit);
  const directory = makeRunDirectory(dir);
  const nodes = nodesOfRelease(programs, directory, ports);
  const end = async (): Promise<void> => {
    await Promise.all(nodes.map((node) => node.kill()));
    rmSync(directory, { recursive: true, force: true });
    programs.remove();
  };
  endOnSignal(end);
  const flags = set.flatMap((pair) => `--${pair}`.split("=", 2));
  try {
    await Promise.all(nodes.map((node) => node.startAs("released", flags)));
  } catch (error) {
    await end();
    throw error;
  }
  return {
    name: programs.release.number,
    addresses: nodes.map(({ rpc }) => rpc),
    logFiles: nodes.map(({ logFile }) => logFile),
    end,
  };
}
