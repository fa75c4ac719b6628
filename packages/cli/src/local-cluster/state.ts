import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { RingtideError } from "@ringtide/common";
import { type DetachedProcess, removeFileSync, retrySync, shellQuoted } from "@ringtide/common/node";

/** A node as recorded in cluster.json. */
export interface LocalNode extends DetachedProcess {
  /** Counted from 1. */
  readonly number: number;
  /** 0 if the launcher knows that the node is not running. */
  readonly pid: number;
  readonly logFile: string;
  /** The address of each listener, as `host:port`. */
  readonly rpc: string;
  readonly meta: string;
  readonly data: string;
  /** The IoTDB listener. Absent, and disabled, if an earlier version chose the ports. */
  readonly iotdb?: string;
  /** The sync listener. Absent, and disabled, if an earlier version chose the ports. */
  readonly sync?: string;
  /** The listeners for HTTP, InfluxDB clients and MQTT. Absent if an earlier version chose the ports. */
  readonly http?: string;
  readonly influx?: string;
  readonly mqtt?: string;
  /** The CA file if the node requires TLS, or "" if not. Absent if an earlier version started the node. */
  readonly authorities?: string;
}

/** State that must survive the addition and removal of nodes. */
interface FirstNodes {
  /** The seed list of the first start. */
  readonly seeds: string;
  /** The highest node number ever used. */
  readonly lastNumber: number;
}

export interface LocalClusterState {
  readonly format: 1;
  readonly directory: string;
  readonly replicas: number;
  /** Additional configuration keys of every node. */
  readonly flags: Readonly<Record<string, string>>;
  readonly nodes: readonly LocalNode[];
  /** Nodes that the cluster has removed or fenced without the launcher. Their files stay until `remove`. */
  readonly departed?: readonly LocalNode[];
  /** The tables gateway, if it was ever started. Its directory has the CSV files. */
  readonly tables?: DetachedProcess & { readonly address: string };
  /** Set once a node is added or removed. Until then, `nodes` are those of the first start. */
  readonly first?: FirstNodes;
  /** The program that created the cluster, and the only one that may remove it. Absent if the user created it. */
  readonly madeBy?: "quickstart";
}

const FILE = "cluster.json";

/** Returns undefined if the directory has no cluster. */
export function readState(directory: string): LocalClusterState | undefined {
  const path = `${directory}/${FILE}`;
  if (!existsSync(path)) return undefined;
  const state = parse(path);
  if (state.format !== 1) throw new RingtideError("FORMAT_UNKNOWN", `${path} has format ${String(state.format)}`);
  return state;
}

function parse(path: string): LocalClusterState {
  try {
    return JSON.parse(retrySync(() => readFileSync(path, "utf8"))) as LocalClusterState;
  } catch (error) {
    throw new RingtideError("DISK_CORRUPT", `cannot read ${path}: stop its nodes manually and remove the directory`, {
      cause: error,
    });
  }
}

export function requireState(directory: string): LocalClusterState {
  const state = readState(directory);
  if (state === undefined) {
    throw new RingtideError(
      "DISK_NOT_FOUND",
      `no local cluster in ${directory}: start one with local-cluster.sh start --dir ${shellQuoted(directory)}`,
    );
  }
  return state;
}

export function writeState(state: LocalClusterState): void {
  const path = `${state.directory}/${FILE}`;
  writeFileSync(`${path}.tmp`, `${JSON.stringify(state, null, 2)}\n`);
  retrySync(() => renameSync(`${path}.tmp`, path));
}

export function removeState(directory: string): void {
  removeFileSync(`${directory}/${FILE}`);
}

export function withNode(state: LocalClusterState, changed: LocalNode): LocalClusterState {
  return { ...state, nodes: state.nodes.map((node) => (node.number === changed.number ? changed : node)) };
}

export function nodeOf(state: LocalClusterState, number: number): LocalNode {
  const node = state.nodes.find((candidate) => candidate.number === number);
  if (node === undefined) {
    if (state.departed?.some((other) => other.number === number))
      throw new RingtideError(
        "NODE_REMOVED",
        `node ${number} was removed or fenced, and cannot run again. To add a new node, run: local-cluster.sh add`,
      );
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `there is no node ${number}: the cluster has nodes ${state.nodes.map((known) => known.number).join(", ")}`,
    );
  }
  return node;
}

/** The nodes that have files in the cluster's directory. */
export function allNodesOf({ nodes, departed = [] }: LocalClusterState): readonly LocalNode[] {
  return [...nodes, ...departed];
}

export function firstOf({ first, nodes }: LocalClusterState): FirstNodes {
  return first ?? { seeds: seedList(nodes), lastNumber: nodes.length };
}

/** Formats the nodes as a value of seed_nodes. */
export function seedList(nodes: readonly LocalNode[]): string {
  return nodes.map(seedOf).join(",");
}

export function seedOf({ rpc, meta, data }: LocalNode): string {
  return `${meta}:${portOf(data)}:${portOf(rpc)}`;
}

export function portOf(address: string): string {
  return address.slice(address.lastIndexOf(":") + 1);
}
