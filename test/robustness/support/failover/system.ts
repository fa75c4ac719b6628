import type { Namespaces } from "../namespaces.ts";

/** A client's connection. A batch's number determines its rows, so a retry writes the same rows. */
export interface Connection {
  write(batch: number): Promise<unknown>;
  close(): Promise<void> | void;
}

/** One protocol at one node. */
export interface Endpoint {
  readonly protocol: string;
  readonly node: number;
  /** False for a client that only starts at its node, and knows the others too. */
  readonly isPinned: boolean;
  /** Identifies the rows of a batch, as `System.storedRows` does. */
  rowsOf(batch: number): readonly string[];
  connect(): Promise<Connection> | Connection;
}

/** What the failover benchmark needs from a cluster of Ringtide or etcd. Nodes are counted from 1. */
export interface System {
  readonly network: Namespaces;
  /** The process of each node. */
  readonly pids: readonly number[];
  readonly logFiles: readonly string[];
  readonly endpoints: readonly Endpoint[];
  /** The nodes that lead a group which the callers write to. */
  leaders(): Promise<readonly number[]>;
  /** Delays every sync of a node, until the returned function is called. */
  delaySyncs(node: number, delayMs: number): Promise<EndFault> | EndFault;
  /** Waits until all nodes serve, and have applied what was committed before the call. */
  recovered(): Promise<void>;
  /** Reads all rows through a node, from its own replicas where it has them. Omits rows with a wrong value. */
  storedRows(node: number): Promise<ReadonlySet<string>>;
}

export type EndFault = () => Promise<void> | void;
