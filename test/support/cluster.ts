import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addressOf, destroyCluster, type LocalClusterState, startCluster } from "@ringtide/cli";
import { fetchRing, fetchStatus, type StatusReport } from "@ringtide/client";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { portsFor } from "./ports.ts";
import { asSetup } from "./run/setup-time.ts";

/** Options with which a client outlasts any pause of a busy machine. */
export const NO_TIMEOUTS = { openTimeoutMs: HANG_LIMIT_MS, retryTimeoutMs: HANG_LIMIT_MS };

interface TestClusterOptions {
  readonly nodes?: number;
  readonly replicas?: number;
  readonly flags?: Readonly<Record<string, string>>;
  /** The parent of the cluster's directory. Default: the temporary directory of the test run. */
  readonly within?: string;
}

/**
 * Starts a local cluster on free ports, in a temporary directory. It calls the launcher of `local-cluster.sh` in this
 * process, which is faster. `new LocalCluster(state.directory)` runs the scripts on the result.
 */
export async function startTestCluster(options: TestClusterOptions = {}) {
  const nodes = options.nodes ?? 3;
  const [first] = await portsFor(nodes);
  return asSetup(() =>
    startCluster({
      directory: mkdtempSync(join(options.within ?? tmpdir(), "ringtide-test-")),
      nodes,
      replicas: options.replicas ?? nodes,
      basePort: first?.meta,
      flags: { log_level: "info", ...options.flags },
    }),
  );
}

/** Kills every process of the cluster by its pid, and removes the directory. */
export async function endTestCluster(state: LocalClusterState | undefined): Promise<void> {
  if (state !== undefined) await destroyCluster(state.directory);
}

export function rpcAddresses(state: LocalClusterState): string[] {
  return state.nodes.map((node) => node.rpc);
}

/** Returns the status from the first node that responds. */
export async function statusOf(addresses: readonly string[]): Promise<StatusReport> {
  let last: unknown;
  for (const address of addresses) {
    try {
      return await fetchStatus(addressOf(address));
    } catch (error) {
      last = error;
    }
  }
  throw last;
}

/** Polls the status until `complete` holds. A report omits the figures of nodes that take over 1 s to respond. */
export async function statusWhen(
  addresses: readonly string[],
  what: string,
  complete: (status: StatusReport) => boolean,
  limitMs?: number,
): Promise<StatusReport> {
  let status = await statusOf(addresses);
  if (complete(status)) return status;
  await eventually(
    what,
    async () => {
      status = await statusOf(addresses);
      return complete(status);
    },
    { limitMs },
  );
  return status;
}

function allReplicasReport({ groups }: StatusReport): boolean {
  return groups.every(({ replicas }) => replicas.every(({ appliedIndex }) => appliedIndex !== undefined));
}

/** Waits until every group of a new cluster is led by its header node. After that, leaders do not change. */
export async function ledAtHome(addresses: readonly string[], limitMs?: number): Promise<void> {
  await eventually(
    "every group is led by its header",
    async () => {
      const rings = await Promise.all(addresses.map((address) => fetchRing(addressOf(address))));
      return rings.every(({ groups }) => groups.every((group) => group.leader === group.header));
    },
    { limitMs },
  );
}

/** Waits until every replica has applied everything that its group had committed when this was called. */
export async function caughtUp(addresses: readonly string[], limitMs?: number): Promise<void> {
  const before = await statusWhen(addresses, "all replicas report", allReplicasReport, limitMs);
  const commits = new Map(before.groups.map((g) => [g.group, Math.max(...g.replicas.map((r) => r.commitIndex ?? 0))]));
  await eventually(
    "all replicas caught up",
    async () => {
      const now = await statusOf(addresses);
      return now.groups.every((g) => g.replicas.every((r) => (r.appliedIndex ?? -1) >= (commits.get(g.group) ?? 0)));
    },
    { limitMs },
  );
}

/** Waits until all replicas have flushed. FLUSH itself returns as soon as the leaders have. */
export async function filesEverywhere(addresses: readonly string[], limitMs?: number): Promise<void> {
  const newest = ({ replicas }: StatusReport["groups"][number]) =>
    Math.max(...replicas.map(({ checkpointIndex = 0 }) => checkpointIndex));
  const before = await statusWhen(addresses, "all replicas report", allReplicasReport, limitMs);
  const checkpoints = new Map(before.groups.map((one) => [one.group, newest(one)]));
  await eventually(
    "all replicas have closed their files",
    async () =>
      (await statusOf(addresses)).groups.every(
        ({ group, replicas }) =>
          group === "meta" ||
          replicas.every(({ checkpointIndex = -1 }) => checkpointIndex >= (checkpoints.get(group) ?? 0)),
      ),
    { limitMs },
  );
}
