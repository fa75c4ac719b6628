import { type Address, addressText } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import {
  CLIENT_SERVICE,
  callerMetadata,
  callJson,
  encodeMessage,
  jsonRequest,
  type NamedCommand,
  type NodeNotice,
  NodeStatusRequest,
  type OperatorCommand,
  type OperatorCommandName,
  type OperatorResponse,
  probeNodeRelease,
  RingRequest,
  relayMetadata,
  type SiteReport,
} from "@ringtide/proto";
import { netOf } from "./client-net.ts";
import type { ConnectOptions } from "./connect.ts";

/** The status of one replica. The optional fields are absent while its node does not respond. */
export interface ReplicaReport {
  readonly node: number;
  readonly alive: boolean;
  readonly role?: string;
  /** Set for a replica of the meta group that does not vote. Its `role` is `follower`. */
  readonly isLearner?: true;
  readonly leader?: number;
  readonly term?: number;
  readonly commitIndex?: number;
  readonly appliedIndex?: number;
  readonly lastIndex?: number;
  readonly durableIndex?: number;
  readonly checkpointIndex?: number;
  /** True once the replica has caught up after its start and serves reads. */
  readonly serves?: boolean;
  readonly stopped?: string;
  /** Total size of the replica's data files. */
  readonly fileBytes?: number;
  readonly firstIndex?: number;
  /** Number of leader changes since the replica's node started. */
  readonly leaderChanges?: number;
  /** Number of damaged data files that are not repaired yet. */
  readonly damagedFiles?: number;
}

export interface NodeReport {
  readonly node: number;
  readonly host: string;
  readonly metaPort: number;
  readonly dataPort: number;
  readonly clientPort: number;
  readonly alive: boolean;
  /** Null if the node does not respond. */
  readonly version?: string | null;
  readonly longestTurnMs: number | null;
  readonly oldestPendingSyncMs: number | null;
  /** 0: enough disk space. 1: inserts are rejected. 2: only writes that free space are accepted. */
  readonly diskLevel: number | null;
  /** Free space on the fullest file system that holds data or the log. */
  readonly diskFreeBytes: number | null;
  /** The node is being removed. */
  readonly isLeaving?: boolean;
  /** The node was added and is receiving its first replicas. */
  readonly isJoining?: boolean;
  /** The node was drained, so it does not become a leader. */
  readonly drains?: boolean;
  /** The node's configured location, such as a rack or zone. */
  readonly location?: string;
  /** The weight that placement uses for the node. Absent if it is 1. */
  readonly weight?: number;
  /** Number of data groups that have a replica on the node. `leads` counts those that it leads. */
  readonly replicas?: number;
  readonly leads?: number;
  /** Total size of the node's data files. `logBytes` is the size of its Raft log. */
  readonly fileBytes?: number;
  readonly logBytes?: number;
}

/** The status of the cluster as seen by one node, which waits at most 1 s for each other node. */
export interface StatusReport {
  readonly cluster: { readonly uuid: string; readonly name: string; readonly replicas: number };
  readonly answeredBy: number;
  readonly sessions: number;
  /** How many nodes, whichever they are, may fail now without stopping writes. */
  readonly tolerableFailures?: number;
  /** Absent unless the nodes name at least two sites. */
  readonly sites?: readonly SiteReport[];
  /** Warnings for the operator. */
  readonly warnings?: readonly string[];
  /** The nodes that are silent, dead, in maintenance or on probation. Absent if there are none. */
  readonly notices?: readonly NodeNotice[];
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
/** An operator command may have to wait for an election. */
const ORDER_TIMEOUT_MS = 30_000;
/** Replicas may have to finish compactions before they can be compared. */
const COMPARE_TIMEOUT_MS = 150_000;
const MAX_REPLY_BYTES = 16 * 1024 * 1024;

/** Connection options for administrative calls. `user` is needed only if the cluster has passwords. */
export type AskOptions = Pick<ConnectOptions, "net" | "tls" | "user" | "password" | "relaysFor"> & {
  /** How long to wait for the response. The default depends on the call. */
  readonly timeoutMs?: number;
};

/** Fetches the cluster status from a node's client port. Fails with NET_UNREACHABLE or NET_TIMEOUT. */
export function fetchStatus(address: Address, options?: AskOptions): Promise<StatusReport> {
  return ask<StatusReport>(address, "NodeStatus", encodeMessage(NodeStatusRequest, {}), options);
}

/** Fetches the partition table from a node's client port. Fails with NET_UNREACHABLE or NET_TIMEOUT. */
export function fetchRing(address: Address, options?: AskOptions): Promise<RingReport> {
  return ask<RingReport>(address, "Ring", encodeMessage(RingRequest, {}), options);
}

/**
 * Runs an operator command through the node at `address`. Fails with the cluster's error if it is rejected. The
 * response has the command's type, unless the caller assigns it to another type.
 */
export function operate<Name extends OperatorCommandName, T = OperatorResponse<Name>>(
  address: Address,
  command: NamedCommand<Name>,
  options?: AskOptions,
): Promise<T>;
/** For programs that pass the response type as a type argument. */
export function operate<T>(address: Address, command: OperatorCommand, options?: AskOptions): Promise<T>;
export function operate<T>(address: Address, command: OperatorCommand, options?: AskOptions): Promise<T> {
  const request = jsonRequest(command);
  const isLong = command.do === "verify" && command.isAdvanced === true;
  return ask<T>(address, "Operate", request, options, isLong ? COMPARE_TIMEOUT_MS : ORDER_TIMEOUT_MS);
}

async function ask<T>(
  address: Address,
  method: string,
  request: Uint8Array,
  options: AskOptions = {},
  defaultTimeoutMs = TIMEOUT_MS,
): Promise<T> {
  const { user, password, relaysFor, timeoutMs = defaultTimeoutMs, ...network } = options;
  const used = netOf(network, systemClock);
  const connection = used.connect(address, {
    service: CLIENT_SERVICE,
    metadata: { ...callerMetadata(user, password), ...relayMetadata(relaysFor) },
    maxMessageBytes: MAX_REPLY_BYTES,
    connectTimeoutMs: TIMEOUT_MS,
  });
  try {
    // The status and the ring of any release are correct, and show which nodes need an upgrade.
    if (method === "Operate") await probeNodeRelease(connection, addressText(address), { timeoutMs });
    return await callJson<T>(connection, method, request, { timeoutMs }, method);
  } finally {
    connection.close();
  }
}
