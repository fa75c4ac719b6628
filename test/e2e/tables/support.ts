/*
 * A node with `ringtide tables` in front of it, and a real PostgreSQL to compare with. Plain scripts can use these too.
 * RINGTIDE_COMMAND selects another `ringtide` command for both, such as that of an installed package.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { isNodeRunning, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { eventually, freePort, freePorts } from "@ringtide/testkit/testing";
import pg from "pg";
import { atExit } from "../../robustness/support/at-exit.ts";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { PROJECT, temporaryDirectory } from "../../support/scripts.ts";

const run = promisify(execFile);

export const ringtideCommand = (): string => process.env["RINGTIDE_COMMAND"] ?? join(PROJECT, "bin/ringtide");

/** A process that speaks the PostgreSQL protocol on loopback. */
export interface Server {
  readonly port: number;
  readonly pid: number;
  /** Its standard error so far. */
  log(): string;
  /** Connects as root by default. `stop` closes the connection. */
  connect(config?: pg.ClientConfig): Promise<pg.Client>;
  stop(): Promise<void>;
}

interface ServerOptions {
  readonly port: number;
  /** What it prints once it accepts connections. */
  readonly ready: string;
  readonly database: string;
  /** Removed when the server stops. */
  readonly directory: string;
  readonly owner?: { readonly uid?: number; readonly gid?: number };
}

async function startServer(command: string, args: readonly string[], options: ServerOptions): Promise<Server> {
  const { port, ready, database, directory, owner } = options;
  const child = spawn(command, args, { ...owner, cwd: directory, stdio: ["ignore", "ignore", "pipe"] });
  const exited = once(child, "exit");
  const cancel = atExit(() => child.kill("SIGINT"));
  let log = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    log = log.slice(-1_000_000) + text;
  });
  await eventually(`${command} listens`, () => child.stderr.closed || log.includes(ready));
  if (!log.includes(ready)) throw new Error(`${command} has exited:\n${log}`);
  return {
    port,
    pid: child.pid as number,
    log: () => log,
    async connect(config) {
      const client = new pg.Client({ host: "127.0.0.1", port, user: "root", password: "root", database, ...config });
      // The queries of a closed connection fail too.
      client.on("error", () => undefined);
      await client.connect();
      return client;
    },
    async stop() {
      cancel();
      child.kill("SIGINT");
      await exited;
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

interface GatewayOptions {
  readonly flags?: readonly string[];
  /** The contents of `--files`, by file name. */
  readonly files?: Readonly<Record<string, string | Uint8Array>>;
}

export interface Gateway extends Server {
  readonly filesDirectory: string;
}

/** Starts `ringtide tables` for the nodes with these client addresses. */
export async function startGateway(addresses: readonly string[], options: GatewayOptions = {}): Promise<Gateway> {
  const { flags = [], files = {} } = options;
  const directory = temporaryDirectory();
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
  const port = await freePort();
  const args = ["tables", "-h", addresses.join(), "--listen", `127.0.0.1:${port}`, "--files", directory, ...flags];
  const server = await startServer(ringtideCommand(), args, {
    port,
    ready: "ready: ",
    database: "ringtide",
    directory,
  });
  return { ...server, filesDirectory: directory };
}

export interface Tables extends Gateway {
  readonly cluster: LocalClusterState;
  /** Root's session on the node. */
  readonly session: Session;
  /** Writes line protocol, with times in milliseconds. Works only while root has no password. */
  write(database: string, lines: string): Promise<void>;
}

/** Starts a node with the configuration keys of `settings`, and a gateway. `stop` ends both. */
export async function startTables(
  options: GatewayOptions & { readonly settings?: Readonly<Record<string, string>> } = {},
): Promise<Tables> {
  const directory = temporaryDirectory();
  const settings = Object.entries(options.settings ?? {}).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
  const ports = ["--base-port", `${await freePorts(10)}`, "--ports-per-node", "10"];
  await run(ringtideCommand(), ["local", "start", "--dir", directory, "--nodes", "1", ...ports, ...settings]);
  const readCluster = (): LocalClusterState => JSON.parse(readFileSync(join(directory, "cluster.json"), "utf8"));
  const cancel = atExit(() => {
    for (const { pid } of readCluster().nodes.filter(isNodeRunning)) process.kill(pid, "SIGKILL");
  });
  const cluster = readCluster();
  const tables = await tablesOn(cluster, options);
  return {
    ...tables,
    async stop() {
      await tables.stop();
      cancel();
      await endTestCluster(cluster);
    },
  };
}

/** Starts a gateway for a running cluster. `stop` leaves the cluster running. */
export async function tablesOn(cluster: LocalClusterState, options: GatewayOptions = {}): Promise<Tables> {
  const gateway = await startGateway(rpcAddresses(cluster), options);
  const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  return {
    ...gateway,
    cluster,
    session,
    async write(database, body) {
      const url = `http://${cluster.nodes[0]?.http}/write?precision=ms&db=${encodeURIComponent(database)}`;
      const response = await fetch(url, { method: "POST", body });
      if (!response.ok) throw new Error(await response.text());
    },
    async stop() {
      await gateway.stop();
      await session.close();
    },
  };
}

const INITDB = globSync("/usr/lib/postgresql/*/bin/initdb").sort().at(-1);
const NOBODY = 65_534;

/** Whether Debian's PostgreSQL is installed. POSTGRESQL=required makes its tests fail without it. */
export function hasPostgres(): boolean {
  if (INITDB !== undefined || process.env["POSTGRESQL"] === "required") return true;
  console.warn("SKIPPED: the comparison with PostgreSQL, which is not installed");
  return false;
}

/** Starts an empty PostgreSQL in UTC, which sorts text by its bytes. */
export async function startPostgres(): Promise<Server> {
  if (INITDB === undefined) throw new Error("PostgreSQL is not installed: apt-get install postgresql");
  const directory = mkdtempSync(join(tmpdir(), "postgresql-"));
  // PostgreSQL refuses to run as root.
  const owner = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  if (owner.uid !== undefined) chownSync(directory, NOBODY, NOBODY);
  const locale = ["--locale=C", "--lc-ctype=C.UTF-8", "--encoding=UTF8"];
  await run(INITDB, ["-D", directory, "-U", "root", "-A", "trust", "--no-sync", ...locale], {
    ...owner,
    cwd: directory,
  });
  const port = await freePort();
  const args = ["-D", directory, "-h", "127.0.0.1", "-p", `${port}`, "-k", "", "-F", "--timezone=UTC", "--jit=off"];
  const options = { port, ready: "ready to accept connections", database: "postgres", directory, owner };
  return startServer(join(dirname(INITDB), "postgres"), args, options);
}

/** Runs a statement, and returns its values as the server printed them. */
export async function textRows(client: pg.Client, text: string, values: unknown[] = []): Promise<(string | null)[][]> {
  const types = { getTypeParser: () => (value: string) => value };
  return (await client.query({ text, values, types, rowMode: "array" })).rows;
}
