import type { ClusterApi } from "@ringtide/cluster";
import type { Address, Clock, Config, ErrorCode, Logger, NodeId, Random, ThreadPool } from "@ringtide/common";
import type { RejectedUnit } from "@ringtide/proto";
import type { FallbackProtocol, OpenEndpointPort } from "@ringtide/rpc";
import type { Principal } from "./access/principal.ts";
import type { SessionService } from "./service.ts";

/** A listener for one client protocol, which translates its requests to calls of `SessionService`. */
export interface Endpoint {
  /** True if it opens before the node knows its cluster, and closes last. */
  readonly isEarly: boolean;
  open(host: EndpointHost): Promise<OpenEndpoint>;
}

export interface OpenEndpoint {
  /** The port on which it listens, if any. */
  readonly port: number | undefined;
  /** For an early listener: ends the calls that use sessions, before these shut down. Gives them `graceMs` to finish. */
  drain?(graceMs: number): Promise<void>;
  /** Gives running calls `graceMs` to finish. */
  close(graceMs: number): Promise<void>;
}

/** The services that a node provides to a listener. */
export interface EndpointHost {
  readonly config: Config;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly writeThreads?: ThreadPool | undefined;
  readonly calls: CallCounts;
  readonly protocols: ProtocolCounts;
  /** Opens the listener's configured port, with its allowlist and TLS settings. */
  readonly openPort: OpenEndpointPort;
  /** Registers a handler for other protocols on the client port. Returns that port, if there is one. */
  readonly serveFallbackProtocol: (fallbackProtocol: FallbackProtocol) => number | undefined;
  /** Throws while the node cannot serve clients. */
  readonly serving: () => ServingNode;
  /** Returns why the node cannot accept writes now, or undefined if it can. It contacts no other node. */
  readonly writeProblem: () => string | undefined;
}

export interface ServingNode {
  readonly sessions: SessionService;
  readonly cluster: ClusterApi;
  /** Returns another node's address for the same protocol, or undefined while it is unknown. */
  readonly addressOf: (node: NodeId) => Address | undefined;
  /** Returns the addresses for the same protocol of all other nodes that respond and serve it. */
  readonly otherAddresses: () => Promise<ReadonlyMap<NodeId, Address>>;
}

export interface CallCounts {
  readonly nowMs: number;
  inserted(sinceMs: number, rows: number): void;
  /** Counts a statement. `insertedRows` is for INSERT only. */
  done(kind: "query" | "write", sinceMs: number, insertedRows?: number): void;
  failed(error: unknown): void;
}

/** A client that has logged in, and the node that serves it. */
export interface Caller {
  readonly node: ServingNode;
  readonly principal: Principal;
  /** How long the login of this request took, which counts against the time for its response. */
  readonly logInMs?: number;
}

/**
 * The protocols that metrics and `doctor` report on. `line` is line protocol over HTTP, `rest` is IoTDB's REST API, and
 * `prometheus` is remote write.
 */
export type Protocol = "sql" | "rest" | "line" | "mqtt" | "influxql" | "prometheus" | "prometheus_read";

/** Why a protocol changed or skipped input that it did not refuse. */
export type Adjustment =
  | "timeTruncated"
  | "timeCollided"
  | "timeIn1970"
  | "fieldRenamed"
  | "metadataSkipped"
  | "exemplarSkipped"
  | "histogramSkipped"
  | "retainedSkipped"
  | "systemTopicSkipped"
  | "valueSkipped"
  | "valueConverted"
  | "numberAsText"
  | "numberQuoted"
  | "valueOverwritten"
  | "repeatSkipped"
  | "rowsMixed"
  | "rowsUnnamed"
  | "topicShared"
  | "formatGuessed"
  | "skippedByRule"
  | "keyMissing"
  | "timeReplaced"
  | "timeUnused"
  | "timeGuessed"
  | "timeShifted"
  | "messageDropped"
  | "aliasUnknown"
  | "sequenceGap"
  | "deathSkipped"
  | "commandSkipped"
  | "expired";

/** The share of one MQTT topic in a count. */
export interface TopicCount {
  readonly topic: string;
  readonly count: number;
  /** The settings of a rule that would avoid these events. */
  readonly settings?: readonly string[];
}

/** Counts what each protocol wrote, refused and adjusted. Call it once per batch and reason, never per point. */
export interface ProtocolCounts {
  /** `database` is the path of one whose series keep changing, so that `doctor` can check that they expire. */
  written(protocol: Protocol, points: number, database?: string): void;
  /** Counts whole requests, unless there is a `unit`. `example` says what was wrong with one of them. */
  refused(
    protocol: Protocol,
    code: ErrorCode,
    count: number,
    example: string,
    topics?: readonly TopicCount[],
    unit?: RejectedUnit,
  ): void;
  adjusted(protocol: Protocol, how: Adjustment, count: number, example: string, topics?: readonly TopicCount[]): void;
}
