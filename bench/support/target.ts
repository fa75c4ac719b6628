import { rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { destroyCluster, type LocalNode, startCluster } from "@ringtide/cli";
import { type Header, printHeader } from "./header.ts";
import { endOnSignal, makeRunDirectory } from "./run-directory.ts";
import { fileSystemOf } from "./usage.ts";

/** The cluster under test: a new one, or a running one (`--connect`) that is known only by its client addresses. */
export interface Target {
  readonly header: Header;
  readonly addresses: readonly string[];
  /** Directory of a new cluster. Undefined for a running one. */
  readonly directory: string | undefined;
  /** Empty for a running cluster. */
  readonly nodes: readonly LocalNode[];
  end(): Promise<void>;
}

/** Arguments that choose the cluster. */
export interface TargetArguments {
  readonly connect?: string | undefined;
  readonly dir: string;
  /** Configuration keys of every node, as `KEY=VALUE`. */
  readonly set: readonly string[];
}

export function benchArguments() {
  const { values } = parseArgs({
    options: {
      cold: { type: "boolean", default: false },
      connect: { type: "string" },
      data: { type: "string" },
      dir: { type: "string", default: ".bench" },
      json: { type: "boolean", default: false },
      late: { type: "string", default: "0" },
      rate: { type: "string" },
      raw: { type: "boolean", default: false },
      seconds: { type: "string", default: "20" },
      repetitions: { type: "string", default: "15" },
      set: { type: "string", multiple: true, default: [] },
    },
  });
  return values;
}

/**
 * Starts three nodes in a new directory under `--dir`, or uses the running cluster given by `--connect`. Prints the
 * run's header and the location of the data.
 */
export async function openTarget(args: TargetArguments): Promise<Target> {
  const header = printHeader();
  if (args.connect !== undefined) {
    console.log(`using the running cluster at ${args.connect}`);
    const addresses = args.connect.split(",");
    return { header, addresses, directory: undefined, nodes: [], end: () => Promise.resolve() };
  }
  const directory = makeRunDirectory(args.dir);
  let ending: Promise<void> | undefined;
  const end = () => {
    ending ??= destroyCluster(directory).then(() => rmSync(directory, { recursive: true, force: true }));
    return ending;
  };
  endOnSignal(end);
  const flags = Object.fromEntries(args.set.map((pair) => pair.split("=", 2) as [string, string]));
  try {
    const state = await startCluster({ directory, nodes: 3, replicas: 3, basePort: undefined, flags });
    console.log(`three nodes, three replicas, data in ${directory} (${fileSystemOf(directory)})`);
    return { header, addresses: state.nodes.map((node) => node.rpc), directory, nodes: state.nodes, end };
  } catch (error) {
    await end();
    throw error;
  }
}
