import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { destroyCluster, type LocalNode } from "@ringtide/cli";
import { inRunDirectory } from "./run-directory.ts";
import type { Target } from "./target.ts";
import type { Pair } from "./turns.ts";

export const THIS_BUILD = join(import.meta.dirname, "../..");

/** The cluster of one build. */
export type Build = Pick<Target, "nodes" | "addresses">;

/**
 * Starts the cluster in `directory` with the nodes of `checkout`. `flags` are those of local-cluster.sh, and `wrapper`
 * is a command that runs that script.
 */
export async function startBuild(
  checkout: string,
  directory: string,
  flags: readonly string[] = [],
  wrapper: readonly string[] = [],
): Promise<Build> {
  const script = join(checkout, "sbin/local-cluster.sh");
  const [command = script, ...args] = [...wrapper, script, "start", "--dir", directory, "--json", ...flags];
  const { stdout } = await promisify(execFile)(command, args);
  const { nodes } = JSON.parse(stdout.trimEnd().split("\n").at(-1) ?? "") as { readonly nodes: readonly LocalNode[] };
  return { nodes, addresses: nodes.map(({ rpc }) => rpc) };
}

/** Calls `run` with one cluster of this build and one of the checkout `before`, in a new directory under `dir`. */
export async function withTwoBuilds(
  { before, dir, nodes = 3 }: { readonly before?: string | undefined; readonly dir: string; readonly nodes?: number },
  run: (builds: Pair<Build>) => Promise<void>,
): Promise<void> {
  if (before === undefined) throw new Error("--before must name a checkout of the earlier build");
  const flags = ["--nodes", String(nodes)];
  let directory = "";
  await inRunDirectory(
    dir,
    async (made) => {
      directory = made;
      await run({
        ours: await startBuild(THIS_BUILD, join(made, "ours"), flags),
        theirs: await startBuild(before, join(made, "theirs"), flags),
      });
    },
    async () => {
      for (const side of ["ours", "theirs"]) await destroyCluster(join(directory, side));
    },
  );
}
