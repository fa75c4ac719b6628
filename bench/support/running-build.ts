/** Starts three nodes of this checkout or of a release, for benchmarks that compare the two. */
import { rmSync } from "node:fs";
import { portsFor } from "../../test/support/ports.ts";
import { ReleasedPrograms } from "../../test/upgrade/support/released-programs.ts";
import { SEEDS, UpgradableNode } from "../../test/upgrade/support/upgradable-node.ts";
import { endOnSignal, makeRunDirectory } from "./run-directory.ts";
import { openTarget, type TargetArguments } from "./target.ts";

export interface RunningBuild {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly logFiles: readonly string[];
  end(): Promise<void>;
}

export async function startCurrent(args: TargetArguments): Promise<RunningBuild> {
  const target = await openTarget(args);
  const logFiles = target.nodes.map(({ logFile }) => logFile);
  return { name: "current", addresses: target.addresses, logFiles, end: () => target.end() };
}

/** `commit` names a directory in test/upgrade/versions. */
export async function startRelease(commit: string, { dir, set }: TargetArguments): Promise<RunningBuild> {
  const ports = await portsFor(SEEDS);
  const programs = new ReleasedPrograms(commit);
  const directory = makeRunDirectory(dir);
  const nodes = ports.map((_, i) => new UpgradableNode(i + 1, directory, ports, programs));
  const end = async (): Promise<void> => {
    await Promise.all(nodes.map((node) => node.stop("SIGKILL")));
    rmSync(directory, { recursive: true, force: true });
    programs.remove();
  };
  endOnSignal(end);
  const flags = set.flatMap((pair) => `--${pair}`.split("=", 2));
  try {
    await Promise.all(nodes.map((node) => node.start("released", flags)));
  } catch (error) {
    await end();
    throw error;
  }
  return {
    name: programs.release.number,
    addresses: nodes.map(({ address }) => address),
    logFiles: nodes.map(({ logFile }) => logFile),
    end,
  };
}
