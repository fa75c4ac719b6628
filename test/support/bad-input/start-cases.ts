import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import type { ErrorCode } from "@ringtide/common";
import { freePorts } from "@ringtide/testkit/testing";
import { PROJECT } from "../scripts.ts";
import { type StartResult, startNode, temporaryDirectory } from "./starts.ts";
import { MAX_WRITE_BYTES, type Target } from "./target.ts";

/** DNS allows 63 characters in a label, so the system rejects this name without asking a name server. */
const UNKNOWN_HOST = `${"x".repeat(64)}.no-such-host.invalid`;

/** A way of starting a node that must fail. */
export interface StartCase {
  readonly name: string;
  readonly code: ErrorCode;
  /** The expected standard error, which names the file and line or the flag, and says how to correct it. */
  readonly says: RegExp;
  readonly start: (target: Target) => Promise<StartResult>;
}

type Flags = Readonly<Record<string, string>>;

/** A directory and free ports for a single node. */
interface Place {
  readonly home: string;
  readonly ports: readonly [meta: number, data: number, client: number];
}

/** The number of ports per node: meta, data and client, and the port after each of them. */
const NODE_PORTS = 6;

/** Reserves ports for two nodes, because some cases refer to a second node that is not running. */
async function newPlace(): Promise<Place> {
  const at = await freePorts(2 * NODE_PORTS);
  return { home: temporaryDirectory(), ports: [at, at + 2, at + 4] };
}

function flagsOf({ home, ports }: Place, changes: Flags = {}): Flags {
  const [meta, data, client] = ports;
  return {
    home,
    internal_meta_port: String(meta),
    internal_data_port: String(data),
    cluster_rpc_port: String(client),
    seed_nodes: `127.0.0.1:${meta}:${data}:${client}`,
    default_replica_num: "1",
    data_dirs: `${home}/data`,
    ...changes,
  };
}

function run(flags: Flags, first: readonly string[] = []): Promise<StartResult> {
  return startNode([...first, ...Object.entries(flags).flatMap(([key, value]) => [`--${key}`, value])]);
}

function flag(name: string, code: ErrorCode, says: RegExp, changes: (place: Place) => Flags): StartCase {
  return {
    name,
    code,
    says,
    start: async () => {
      const place = await newPlace();
      return run(flagsOf(place, changes(place)));
    },
  };
}

/** A case in which a node with an empty data directory tries to join the running cluster. */
function add(
  name: string,
  code: ErrorCode,
  says: RegExp,
  changes: (place: Place, target: Target) => Flags = () => ({}),
  replace: readonly string[] = [],
): StartCase {
  return {
    name: `add-node: ${name}`,
    code,
    says,
    start: async (target) => {
      const place = await newPlace();
      const flags = { raft_log_buffer_size: String(MAX_WRITE_BYTES), seed_nodes: seedOf(target, 1) };
      return run(flagsOf(place, { ...flags, ...changes(place, target) }), ["add", ...replace]);
    },
  };
}

/** Returns the `seed_nodes` entry for a node of the running cluster. */
function seedOf(target: Target, node: number): string {
  const [meta, data, client] = (["meta", "data", "client"] as const).map(
    (endpoint) => target.address(node, endpoint).port,
  );
  return `127.0.0.1:${meta}:${data}:${client}`;
}

/** A case that starts a node with the default configuration and a change in one file. */
function file(
  name: string,
  code: ErrorCode,
  says: RegExp,
  fileName: string,
  change: (text: string) => string,
): StartCase {
  return {
    name,
    code,
    says,
    start: async () => {
      const place = await newPlace();
      const conf = `${place.home}/conf`;
      cpSync(`${PROJECT}/conf`, conf, { recursive: true });
      writeFileSync(`${conf}/${fileName}`, change(readFileSync(`${conf}/${fileName}`, "utf8")));
      return run(flagsOf(place, { conf }));
    },
  };
}

/** A case that starts a node in a data directory with the given identity file. */
function identity(
  name: string,
  code: ErrorCode,
  says: RegExp,
  text: (target: Target) => string,
  changes: Flags = {},
): StartCase {
  return {
    name,
    code,
    says,
    start: async (target) => {
      const place = await newPlace();
      mkdirSync(`${place.home}/data`);
      writeFileSync(`${place.home}/data/identity.json`, text(target));
      return run(flagsOf(place, changes));
    },
  };
}

function identityOf(target: Target, node: number): string {
  return readFileSync(`${target.node(node).dataDirectory}/identity.json`, "utf8");
}

const seed = ({ ports: [meta, data, client] }: Place, host = "127.0.0.1", by = 0) =>
  `${host}:${meta + by}:${data + by}:${client + by}`;

const CLUSTER_FILE = "ringtide-cluster.properties";
const ENGINE_FILE = "ringtide-engine.properties";

export const START_CASES: readonly StartCase[] = [
  flag("an unknown flag", "CONFIG_UNKNOWN_KEY", /command line: .*'sed_nodes'.*closest match is seed_nodes/, () => ({
    sed_nodes: "x",
  })),
  file(
    "an unknown key in a file",
    "CONFIG_UNKNOWN_KEY",
    /cluster\.properties:\d+: .*closest match is cluster_name/,
    CLUSTER_FILE,
    (text) => `${text}\ncluster_nam=x\n`,
  ),
  file(
    "a key in the wrong file",
    "CONFIG_UNKNOWN_KEY",
    /belongs in ringtide-cluster/,
    ENGINE_FILE,
    (text) => `${text}\nseed_nodes=x\n`,
  ),
  file(
    "a bad value in a file",
    "CONFIG_INVALID_VALUE",
    /engine\.properties:\d+: .*tick_ms='fast'.*an integer/,
    ENGINE_FILE,
    (text) => text.replace(/^tick_ms=.*$/m, "tick_ms=fast"),
  ),
  file(
    "a line that is not key=value",
    "CONFIG_INVALID_VALUE",
    /cluster\.properties:\d+: 'hello' is not a key=value/,
    CLUSTER_FILE,
    (text) => `${text}\nhello\n`,
  ),
  file("a key twice", "CONFIG_INVALID_VALUE", /already set at/, CLUSTER_FILE, (text) => `${text}\ncluster_name=a\n`),
  flag("a bad value of a flag", "CONFIG_INVALID_VALUE", /command line: cluster_rpc_port='99999'/, () => ({
    cluster_rpc_port: "99999",
  })),
  flag("a malformed seed", "CONFIG_INVALID_VALUE", /seed_nodes='127\.0\.0\.1:9003:40010'.*host:meta_port/, () => ({
    seed_nodes: "127.0.0.1:9003:40010",
  })),
  flag("no configuration directory", "DISK_NOT_FOUND", /nowhere.*-c/, () => ({ conf: "/nowhere" })),
  flag("a repeated seed", "CONFIG_CONFLICT", /twice/, (place) => ({ seed_nodes: `${seed(place)},${seed(place)}` })),
  flag("seeds that share a port", "CONFIG_CONFLICT", /both use port/, (place) => ({
    seed_nodes: `${seed(place)},${seed(place, "127.0.0.1", 1)}`,
  })),
  flag("a node that is not among the seeds", "CONFIG_CONFLICT", /not among seed_nodes/, (place) => ({
    seed_nodes: seed(place, "127.0.0.1", NODE_PORTS),
  })),
  flag("fewer seeds than a quorum", "CONFIG_CONFLICT", /fewer than the quorum 2/, () => ({ default_replica_num: "3" })),
  flag("loopback mixed with real addresses", "CONFIG_CONFLICT", /loopback/, (place) => ({
    cluster_rpc_ip: "192.0.2.1", // its own address, which a node never dials
    seed_nodes: `${seed(place)},${seed(place, "192.0.2.1")}`,
  })),
  flag("an unspecified address", "CONFIG_CONFLICT", /bind_address/, () => ({ cluster_rpc_ip: "0.0.0.0" })),
  flag("a host that does not resolve", "HOST_UNRESOLVED", /no-such-host\.invalid/, (place) => ({
    cluster_rpc_ip: UNKNOWN_HOST,
    seed_nodes: seed(place, UNKNOWN_HOST),
    formation_timeout_ms: "5000",
  })),
  occupied("an occupied meta port", 0, 0),
  occupied("an occupied data heartbeat port", 1, 1),
  occupied("an occupied client port", 2, 0),
  {
    name: "a data directory that a running node uses",
    code: "DATA_DIR_IN_USE",
    says: /node-1\/data/,
    start: async (target) => run(flagsOf(await newPlace(), { data_dirs: target.node(1).dataDirectory })),
  },
  identity(
    "a data directory of another cluster",
    "DATA_DIR_FOREIGN",
    /cluster_name is 'default', but the configuration says 'mine'/,
    (target) => identityOf(target, 2),
    { cluster_name: "mine" },
  ),
  identity(
    "a copy of the data directory of a running node",
    "DATA_DIR_IN_USE",
    /is already running at 127\.0\.0\.1:.*a copy/,
    (target) => identityOf(target, 2),
    { default_replica_num: "3" },
  ),
  identity("an identity file that is not JSON", "DISK_CORRUPT", /identity\.json/, () => "{"),
  identity("an identity of a later format", "FORMAT_UNKNOWN", /format 2/, () => '{"format":2}'),
  add("another cluster name", "CLUSTER_MISMATCH", /cluster_name 'default'.*'mine'|'mine'.*'default'/, () => ({
    cluster_name: "mine",
  })),
  add("other slot settings", "CONFIG_MISMATCH", /slot_count must agree on all nodes/, () => ({ slot_count: "5000" })),
  add("a data directory that a member uses", "DATA_DIR_IN_USE", /node-1\/data/, (_, target) => ({
    data_dirs: target.node(1).dataDirectory,
  })),
  add(
    "a data directory of another cluster",
    "DATA_DIR_FOREIGN",
    /belongs to cluster other-uuid, .*seed_nodes belongs to/,
    (place, target) => {
      const identity = JSON.parse(identityOf(target, 1));
      identity.nodeUuid = "other-node";
      identity.formation.clusterUuid = "other-uuid";
      delete identity.checksum;
      mkdirSync(`${place.home}/data`);
      writeFileSync(`${place.home}/data/identity.json`, JSON.stringify(identity));
      return {};
    },
  ),
  add("an unreachable seed", "NET_UNREACHABLE", /127\.0\.0\.1:\d+/, (place) => ({
    seed_nodes: seed(place, "127.0.0.1", NODE_PORTS),
  })),
  add("no seed but itself", "CONFIG_CONFLICT", /seed_nodes names no other node/, (place) => ({
    seed_nodes: seed(place),
  })),
  add("the address of a running member", "ADDRESS_IN_USE", /another node answers at/, portsOfMemberAt("127.0.0.2")),
  add("replacing a running member", "ADDRESS_IN_USE", /another node answers at/, portsOfMemberAt("127.0.0.3"), [
    "--replace",
  ]),
  add("no member to replace", "NODE_UNKNOWN", /no member has the address/, undefined, ["--replace"]),
  occupied("add-node: an occupied port", 0, 0, ["add"]),
  {
    name: "an empty node among the seeds of a formed cluster",
    code: "CONFIG_MISMATCH",
    says: /seed_nodes must agree/,
    start: async (target) => {
      const place = await newPlace();
      const [meta, data, rpc] = [1, 2, 3].map((node) => target.address(node, "meta").port) as [number, number, number];
      const others = [meta, data, rpc].map((port) => `127.0.0.1:${port}:${port + 2}:${port + 4}`);
      const flags = { default_replica_num: "3", raft_log_buffer_size: String(MAX_WRITE_BYTES) };
      return run(flagsOf(place, { ...flags, seed_nodes: [seed(place), ...others].join(",") }));
    },
  },
];

/**
 * Uses a member's port numbers on another interface, where the node can bind them. The cases run concurrently, so each
 * needs its own interface.
 */
function portsOfMemberAt(address: string): (place: Place, target: Target) => Flags {
  return (_, target) => ({
    bind_address: address,
    internal_meta_port: String(target.address(2, "meta").port),
    internal_data_port: String(target.address(2, "data").port),
    cluster_rpc_port: String(target.address(2, "client").port),
  });
}

/** A case in which a port is in use. `pair` selects the meta, data or client port, and `by: 1` its heartbeat port. */
function occupied(name: string, pair: 0 | 1 | 2, by: 0 | 1, first: readonly string[] = []): StartCase {
  return {
    name,
    code: "ADDRESS_IN_USE",
    says: /127\.0\.0\.1:\d+ is in use by another program/,
    start: async () => {
      const place = await newPlace();
      const server = createServer();
      await new Promise<void>((done, reject) => {
        server.once("error", reject);
        server.listen(place.ports[pair] + by, "127.0.0.1", done);
      });
      const result = await run(flagsOf(place), first);
      server.close();
      return result;
    },
  };
}
