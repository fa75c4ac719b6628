/**
 * Clusters that are shared by the test files of one worker, which run one at a time. The run's watchdog kills them, so
 * a file calls `sharedCluster()` in `beforeAll` and needs no `afterAll`.
 *
 * Start your own cluster to leave nodes stopped, to add or remove nodes, or to change root's password. Do the same to
 * assert on log files, counters, data files, sync senders or export tasks, which keep traces of earlier test files.
 * Tests of the default profile expect no senders and no export tasks, so do not create any there.
 */
import { once } from "node:events";
import http, { type IncomingMessage } from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { addressOf, isNodeRunning, type LocalClusterState } from "@ringtide/cli";
import { connect, fetchStatus, type Session } from "@ringtide/client";
import type { ConsoleDashboards } from "@ringtide/proto";
import { eventually, isFull } from "@ringtide/testkit/testing";
import { caughtUp, endTestCluster, ledAtHome, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "./cluster.ts";
import { LocalCluster } from "./local-cluster.ts";
import { asSetup } from "./run/setup-time.ts";
import { authority, localCertificateFiles } from "./tls.ts";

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

/** The options that connect to the profile "secured" as root. */
export const SECURED_ROOT = { user: "root", password: "hunter2", tls: { authorities: authority.certificate } };

type Login = Partial<typeof SECURED_ROOT>;

interface Profile {
  readonly login: Login;
  start(nodes: number): Promise<LocalClusterState>;
}

/** Each profile keeps nodes running until the end of the run, so add one only for several files. */
const PROFILES = {
  default: { login: {}, start: (nodes) => startTestCluster({ nodes }) },
  nanoseconds: { login: {}, start: (nodes) => startTestCluster({ nodes, flags: { timestamp_precision: "ns" } }) },
  secured: { login: SECURED_ROOT, start: startSecured },
} satisfies Record<string, Profile>;

/** The default profile has three nodes unless a test asks for another number. The other profiles have one. */
type SharedClusterOptions =
  | { readonly profile?: "default"; readonly nodes?: number }
  | { readonly profile: keyof typeof PROFILES; readonly nodes?: never };

/** The running clusters, keyed by profile and number of nodes. */
const clusters = new Map<string, LocalCluster>();

/**
 * Returns a cluster with no storage groups, continuous queries, TTLs, templates or roles, and with root as its only
 * user. Each node has a replica of every group.
 */
export function sharedCluster({
  profile = "default",
  nodes = profile === "default" ? 3 : 1,
}: SharedClusterOptions = {}): Promise<LocalClusterState> {
  const { login, start } = PROFILES[profile];
  const key = `${profile} ${nodes}`;
  return asSetup(async () => {
    // Read from the directory, because a test may have restarted a node.
    const used = clusters.get(key)?.state;
    // If it cannot be emptied, only this file fails: the next one starts a new cluster.
    clusters.delete(key);
    const isReusable = used !== undefined && (await isIntact(used, nodes, login));
    if (isReusable) await empty(used, login);
    else await endTestCluster(used);
    const cluster = isReusable ? used : await start(nodes);
    if (nodes > 1) await ledAtHome(rpcAddresses(cluster));
    clusters.set(key, new LocalCluster(cluster.directory));
    return cluster;
  });
}

/** Starts nodes that accept only TLS connections, and only callers with a password. */
async function startSecured(nodes: number): Promise<LocalClusterState> {
  const cluster = await startTestCluster({ nodes, flags: { tls: "required", ...(await localCertificateFiles()) } });
  const session = await connect({
    addresses: rpcAddresses(cluster),
    ...SECURED_ROOT,
    password: "root",
    ...NO_TIMEOUTS,
  });
  await session.execute(`ALTER USER root SET PASSWORD '${SECURED_ROOT.password}'`).finally(() => session.close());
  return cluster;
}

async function isIntact(cluster: LocalClusterState, nodes: number, login: Login): Promise<boolean> {
  if (!cluster.nodes.every(isNodeRunning)) return false;
  return (await fetchStatus(addressOf(cluster.nodes[0]?.rpc ?? ""), login)).nodes.length === nodes;
}

async function empty(cluster: LocalClusterState, login: Login): Promise<void> {
  const addresses = rpcAddresses(cluster);
  const session = await connect({ addresses, ...login, ...NO_TIMEOUTS });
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
  await dropEmptyDatabases(cluster, login);
  await deleteDashboards(cluster, login);
  if (addresses.length > 1) await caughtUp(addresses);
  await Promise.all(addresses.map((address) => emptyAt(address, login)));
}

/** Sends a POST if there is a body, and otherwise a GET. `fetch` cannot be given a certificate authority. */
async function request(
  { nodes }: LocalClusterState,
  { user, password, tls }: Login,
  path: string,
  body?: string,
): Promise<string> {
  const sent = (tls === undefined ? http : https).request({
    ...addressOf(nodes[0]?.http ?? ""),
    path,
    method: body === undefined ? "GET" : "POST",
    auth: user && `${user}:${password}`,
    ca: tls?.authorities,
    agent: false,
  });
  const [response] = (await once(sent.end(body), "response")) as [IncomingMessage];
  return text(response);
}

/** SQL does not list a database of InfluxQL whose last retention policy was dropped. */
async function dropEmptyDatabases(cluster: LocalClusterState, login: Login): Promise<void> {
  const ask = (q: string): Promise<string> => request(cluster, login, `/query?${new URLSearchParams({ q })}`, "");
  const rows: readonly string[][] = JSON.parse(await ask("SHOW DATABASES")).results[0].series[0].values ?? [];
  for (const [name] of rows) await ask(`DROP DATABASE ${JSON.stringify(name)}`);
}

async function deleteDashboards(cluster: LocalClusterState, login: Login): Promise<void> {
  const { dashboards } = JSON.parse(await request(cluster, login, "/console/dashboards")) as ConsoleDashboards;
  for (const { id, revision } of dashboards)
    await request(cluster, login, "/console/delete-dashboard", JSON.stringify({ id, revision }));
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
async function emptyAt(address: string, login: Login): Promise<void> {
  const session = await connect({ addresses: [address], ...login, ...NO_TIMEOUTS });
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
