import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { RingtideError } from "@ringtide/common";
import { quoted } from "@ringtide/program";

/** What the launcher remembers of a node. */
export interface LocalNode {
  /** Counted from 1. */
  readonly number: number;
  /** 0 when the node does not run, as far as the launcher knows. */
  readonly pid: number;
  readonly dataDirectory: string;
  readonly logFile: string;
  /** The address of each door, as `host:port`. */
  readonly rpc: string;
  readonly meta: string;
  readonly data: string;
  /** For clients made for IoTDB. Missing when an earlier version chose the ports: then the node has no such door. */
  readonly iotdb?: string;
  /** For clusters that send their rows. Missing when an earlier version chose the ports: then the node has no such door. */
  readonly sync?: string;
  /**
   * The file with the authorities of a node that takes only TLS connections. Empty for one that takes others too.
   * Missing when an earlier version has started it.
   */
  readonly authorities?: string;
}

/** What stays as it was when nodes come and go. */
interface FirstNodes {
  /** The seed list of the first start. */
  readonly seeds: string;
  /** The highest number that a node ever had. */
  readonly lastNumber: number;
}

export interface LocalClusterState {
  readonly format: 1;
  readonly directory: string;
  readonly replicas: number;
  /** Additional configuration keys of every node. */
  readonly flags: Readonly<Record<string, string>>;
  readonly nodes: readonly LocalNode[];
  /** Set once nodes were added or removed. Missing: `nodes` are those of the first start. */
  readonly first?: FirstNodes;
  /** Set when a program made the cluster: only that program may then remove it. Missing when the user made it. */
  readonly madeBy?: "quickstart";
}

const FILE = "cluster.json";

/** Reads the state. Undefined when there is no cluster in the directory. */
export function readState(directory: string): LocalClusterState | undefined {
  const path = `${directory}/${FILE}`;
  if (!existsSync(path)) return undefined;
  const state = parse(path);
  if (state.format !== 1) throw new RingtideError("FORMAT_UNKNOWN", `${path} has format ${String(state.format)}`);
  return state;
}

function parse(path: string): LocalClusterState {
  try {
    return JSON.parse(readFileSync(path, "utf8")) as LocalClusterState;
  } catch (error) {
    throw new RingtideError("DISK_CORRUPT", `${path} cannot be read: end its nodes by hand and remove the directory`, {
      cause: error,
    });
  }
}

export function requireState(directory: string): LocalClusterState {
  const state = readState(directory);
  if (state === undefined) {
    throw new RingtideError(
      "DISK_NOT_FOUND",
      `no local cluster in ${directory}: start one with local-cluster.sh start --dir ${quoted(directory)}`,
    );
  }
  return state;
}

export function writeState(state: LocalClusterState): void {
  const path = `${state.directory}/${FILE}`;
  writeFileSync(`${path}.tmp`, `${JSON.stringify(state, null, 2)}\n`);
  renameSync(`${path}.tmp`, path);
}

export function removeState(directory: string): void {
  rmSync(`${directory}/${FILE}`, { force: true });
}

export function withNode(state: LocalClusterState, changed: LocalNode): LocalClusterState {
  return { ...state, nodes: state.nodes.map((node) => (node.number === changed.number ? changed : node)) };
}

export function nodeOf(state: LocalClusterState, number: number): LocalNode {
  const node = state.nodes.find((candidate) => candidate.number === number);
  if (node === undefined) {
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `there is no node ${number}: the cluster has the nodes ${state.nodes.map((known) => known.number).join(", ")}`,
    );
  }
  return node;
}

export function firstOf({ first, nodes }: LocalClusterState): FirstNodes {
  return first ?? { seeds: seedList(nodes), lastNumber: nodes.length };
}

/** The nodes as a value of seed_nodes. */
export function seedList(nodes: readonly LocalNode[]): string {
  return nodes.map(seedOf).join(",");
}

export function seedOf({ rpc, meta, data }: LocalNode): string {
  return `${meta}:${portOf(data)}:${portOf(rpc)}`;
}

/** The port of an address `host:port`, as text for a command line. */
export function portOf(address: string): string {
  return address.slice(address.lastIndexOf(":") + 1);
}
