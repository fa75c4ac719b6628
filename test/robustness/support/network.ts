import type { NodePorts } from "@ringtide/cli";

/** Decides where the nodes of a cluster run, and how they reach each other. */
export interface Network {
  /** Address of this process, as the nodes reach it. */
  readonly here: string;
  /** The address that a node advertises. */
  hostOf(node: number): string;
  /** The command prefix that starts a node's process. */
  commandOf(node: number): readonly string[];
  /** Maps the addresses of other nodes to the addresses that this node dials instead. */
  dialOf(node: number): Readonly<Record<string, string>>;
  /** Called when the ports are known. */
  open(ports: readonly NodePorts[]): Promise<void>;
  /** Connects one more node. Absent if the network cannot grow. */
  add?(): Promise<void>;
  /** Removes everything that the network created. */
  close(): Promise<void>;
}

export const LOOPBACK = "127.0.0.1";

/** All nodes on the loopback interface, directly connected. */
export const directNetwork: Network = {
  here: LOOPBACK,
  hostOf: () => LOOPBACK,
  commandOf: () => [],
  dialOf: () => ({}),
  open: () => Promise.resolve(),
  add: () => Promise.resolve(),
  close: () => Promise.resolve(),
};
