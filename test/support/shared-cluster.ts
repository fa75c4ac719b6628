/**
 * Clusters with default settings, shared by the test files of one worker, which run one at a time. The run's watchdog
 * kills them, so a file calls `sharedCluster()` in `beforeAll` and needs no `afterAll`.
 *
 * Start your own cluster to stop, add or remove nodes, to change root's password, or to create sync targets or exports.
 * Do the same to assert on log files, counters or data files, because these keep traces of earlier test files.
 */
import { isNodeRunning, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import type { ConsoleDashboards } from "@ringtide/proto";
import { eventually, isFull } from "@ringtide/testkit/testing";
import {
  caughtUp,
  endTestCluster,
  ledAtHome,
  NO_TIMEOUTS,
  rpcAddresses,
  startTestCluster,
  statusOf,
} from "./cluster.ts";

const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`;

/** The kinds of objects that tests leave behind, in removal order. `list` returns their names in its first column. */
const LEFTOVERS: readonly { readonly list: string; readonly remove: (name: string) => string }[] = [
  { list: "SHOW CONTINUOUS QUERIES", remove: (name) => `DROP CONTINUOUS QUERY ${quoted(name)}` },
  { list: "SHOW DATABASES", remove: (name) => `DELETE DATABASE ${name}` },
  // The list marks the TTL of a single device with "!".
  { list: "SHOW ALL TTL", remove: (path) => `UNSET TTL FROM ${path.replace(/!$/, "")}` },
  { list: "SHOW SCHEMA TEMPLATES", remove: (name) => `DROP SCHEMA TEMPLATE ${quoted(name)}` },
  { list: "LIST USER", remove: (name) => `DROP USER ${quoted(name)}` },
  { list: "LIST ROLE", remove: (name) => `DROP ROLE ${quoted(name)}` },
];

/** The running clusters, keyed by their number of nodes. */
const clusters = new Map<number, LocalClusterState>();

/**
 * Returns a cluster with no storage groups, continuous queries, TTLs, templates or roles, and with root as its only
 * user. Each node has a replica of every group.
 */
export async function sharedCluster({ nodes = 3 }: { readonly nodes?: number } = {}): Promise<LocalClusterState> {
  const used = clusters.get(nodes);
  // If it cannot be emptied, only this file fails: the next one starts a new cluster.
  clusters.delete(nodes);
  const isReusable = used !== undefined && (await isIntact(used));
  if (isReusable) await empty(used);
  else await endTestCluster(used);
  const cluster = isReusable ? used : await startTestCluster({ nodes });
  await ledAtHome(rpcAddresses(cluster));
  clusters.set(nodes, cluster);
  return cluster;
}

async function isIntact(cluster: LocalClusterState): Promise<boolean> {
  if (!cluster.nodes.every(isNodeRunning)) return false;
  return (await statusOf(rpcAddresses(cluster))).nodes.length === cluster.nodes.length;
}

async function empty(cluster: LocalClusterState): Promise<void> {
  const addresses = rpcAddresses(cluster);
  const session = await connect({ addresses, ...NO_TIMEOUTS });
  try {
    await session.execute("SET SYSTEM TO WRITABLE");
    await session.execute("KILL ALL QUERIES");
    // Repeated, because the last run of a dropped continuous query may create its storage group again.
    await eventually("the shared cluster is empty", async () => (await removeLeftovers(session)) === 0);
    // Deleted data moves to the trash in the background. After a large test, that would slow down the next file.
    if (isFull) await session.execute("FLUSH");
  } finally {
    await session.close();
  }
  await dropEmptyDatabases(cluster);
  await deleteDashboards(cluster);
  await caughtUp(addresses);
  await Promise.all(addresses.map(emptyAt));
}

/** SQL does not list a database of InfluxQL whose last retention policy was dropped. */
async function dropEmptyDatabases({ nodes }: LocalClusterState): Promise<void> {
  const ask = async (q: string): Promise<string> =>
    (await fetch(`http://${nodes[0]?.http}/query`, { method: "POST", body: new URLSearchParams({ q }) })).text();
  const rows: readonly string[][] = JSON.parse(await ask("SHOW DATABASES")).results[0].series[0].values ?? [];
  for (const [name] of rows) await ask(`DROP DATABASE ${JSON.stringify(name)}`);
}

async function deleteDashboards({ nodes }: LocalClusterState): Promise<void> {
  const url = `http://${nodes[0]?.http}/console`;
  const { dashboards } = (await (await fetch(`${url}/dashboards`)).json()) as ConsoleDashboards;
  for (const { id, revision } of dashboards)
    await fetch(`${url}/delete-dashboard`, { method: "POST", body: JSON.stringify({ id, revision }) });
}

/** Returns the number of objects that it removed. */
async function removeLeftovers(session: Session): Promise<number> {
  let removed = 0;
  for (const { list, remove } of LEFTOVERS) {
    const names = await namesOf(session, list, "strong");
    for (const name of names) await session.execute(remove(name));
    removed += names.length;
  }
  return removed;
}

/** Waits until the node's own replicas are empty too, so that a read at any consistency finds nothing. */
async function emptyAt(address: string): Promise<void> {
  const session = await connect({ addresses: [address], ...NO_TIMEOUTS });
  try {
    for (const list of [...LEFTOVERS.map((kind) => kind.list), "SHOW TIMESERIES"])
      await eventually(
        `${list} is empty at ${address}`,
        async () => (await namesOf(session, list, "weak")).length === 0,
      );
  } finally {
    await session.close();
  }
}

async function namesOf(session: Session, list: string, consistency: "strong" | "weak"): Promise<string[]> {
  const rows = await (await session.execute(list, { consistency })).toArray();
  const names = rows.map(({ values }) => String(values[0]));
  return list === "LIST USER" ? names.filter((name) => name !== "root") : names;
}
