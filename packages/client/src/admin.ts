import type { Address, Net } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import {
  CLIENT_SERVICE,
  callerMetadata,
  callJson,
  encodeMessage,
  jsonRequest,
  NodeStatusRequest,
  type OperatorCommand,
  RingRequest,
} from "@ringtide/proto";
import { netOf } from "./client-net.ts";
import type { ConnectOptions } from "./connect.ts";

/** One replica of a group. The numbers are missing while its node does not answer. */
export interface ReplicaReport {
  readonly node: number;
  readonly alive: boolean;
  readonly role?: string;
  readonly leader?: number;
  readonly term?: number;
  readonly commitIndex?: number;
  readonly appliedIndex?: number;
  readonly lastIndex?: number;
  readonly durableIndex?: number;
  readonly checkpointIndex?: number;
  /** True when the replica has caught up since its start and answers reads. */
  readonly serves?: boolean;
  readonly stopped?: string;
  /** Size of its data files. Fields from here on are missing when a node is older than 0.2. */
  readonly fileBytes?: number;
  readonly firstIndex?: number;
  /** How often another node began to lead, since the replica's node started. */
  readonly leaderChanges?: number;
  /** Data files that are damaged and not repaired yet. */
  readonly damagedFiles?: number;
}

export interface NodeReport {
  readonly node: number;
  readonly host: string;
  readonly metaPort: number;
  readonly dataPort: number;
  readonly clientPort: number;
  readonly alive: boolean;
  /** Null when unknown, or when the node is older than 0.2. Missing when the answering node is older than 0.2. */
  readonly version?: string | null;
  readonly longestTurnMs: number | null;
  readonly oldestPendingSyncMs: number | null;
  /** 0: there is room. 1: inserts are refused. 2: all writes are refused. */
  readonly diskLevel: number | null;
  /** Free space of the fullest file system that holds data or the log. */
  readonly diskFreeBytes: number | null;
  /** The node is being removed. Fields from here on are missing when a node is older than 0.2. */
  readonly isLeaving?: boolean;
  /** The node was added, and gets its first replicas. */
  readonly isJoining?: boolean;
  /** The node was drained: it takes no leaderships. */
  readonly drains?: boolean;
  /** Where the node stands. */
  readonly location?: string;
  /** Data groups of which it has a replica, and those that it leads. */
  readonly replicas?: number;
  readonly leads?: number;
  /** Size of its data files, and of its log. */
  readonly fileBytes?: number;
  readonly logBytes?: number;
}

/** The whole cluster as one node sees it. That node asks each other node, for at most a second. */
export interface StatusReport {
  readonly cluster: { readonly uuid: string; readonly name: string; readonly replicas: number };
  readonly answeredBy: number;
  readonly sessions: number;
  /** What the operator should know. Missing when the answering node is older. */
  readonly warnings?: readonly string[];
  readonly nodes: readonly NodeReport[];
  readonly groups: readonly {
    readonly group: string;
    /** 0 when no leader is known. */
    readonly leader: number;
    readonly term: number;
    readonly replicas: readonly ReplicaReport[];
  }[];
}

/** The partition table. */
export interface RingReport {
  readonly cluster: { readonly uuid: string; readonly name: string };
  readonly slotStrategy: { readonly name: string; readonly slotCount: number; readonly salt: number };
  readonly nodes: readonly Pick<NodeReport, "node" | "host" | "metaPort" | "dataPort" | "clientPort">[];
  readonly groups: readonly {
    readonly group: string;
    /** The preferred leader. */
    readonly header: number;
    readonly members: readonly number[];
    readonly leader: number;
    readonly slots: number;
  }[];
}

const TIMEOUT_MS = 5000;
/** An order may have to wait for an election. */
const ORDER_TIMEOUT_MS = 30_000;
/** Replicas may have files to merge before they can be compared. */
const COMPARE_TIMEOUT_MS = 150_000;
const MAX_REPLY_BYTES = 16 * 1024 * 1024;

/** How to ask a node. Without a user, the caller is nobody: that is enough while the cluster has no passwords. */
export type AskOptions = Pick<ConnectOptions, "net" | "tls" | "user" | "password">;

/** Asks a node on its client port for the status of the cluster. Fails with NET_UNREACHABLE or NET_TIMEOUT. */
export function fetchStatus(address: Address, options?: AskOptions | Net): Promise<StatusReport> {
  return ask<StatusReport>(address, "NodeStatus", encodeMessage(NodeStatusRequest, {}), options);
}

/** Asks a node on its client port for the partition table. Fails with NET_UNREACHABLE or NET_TIMEOUT. */
export function fetchRing(address: Address, options?: AskOptions | Net): Promise<RingReport> {
  return ask<RingReport>(address, "Ring", encodeMessage(RingRequest, {}), options);
}

/**
 * Gives the cluster an order of its operator, or asks a question, through the node at that address. Fails with what the
 * cluster refuses it for.
 */
export function operate<T>(address: Address, command: OperatorCommand, options?: AskOptions | Net): Promise<T> {
  const request = jsonRequest(command);
  const isLong = command.do === "verify" && command.isAdvanced === true;
  return ask<T>(address, "Operate", request, options, isLong ? COMPARE_TIMEOUT_MS : ORDER_TIMEOUT_MS);
}

async function ask<T>(
  address: Address,
  method: string,
  request: Uint8Array,
  options: AskOptions | Net = {},
  timeoutMs = TIMEOUT_MS,
): Promise<T> {
  // The first release took a Net in this place.
  const { user, password, ...network }: AskOptions = "connect" in options ? { net: options } : options;
  const used = netOf(network, systemClock);
  const connection = used.connect(address, {
    service: CLIENT_SERVICE,
    metadata: callerMetadata(user, password),
    maxMessageBytes: MAX_REPLY_BYTES,
    connectTimeoutMs: TIMEOUT_MS,
  });
  try {
    return await callJson<T>(connection, method, request, { timeoutMs }, method);
  } finally {
    connection.close();
  }
}
