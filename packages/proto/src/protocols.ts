/** What one protocol has written, rejected and adjusted on a node since the node started. */
export interface ProtocolStatus {
  /** `sql`, `rest`, `line`, `mqtt` or `prometheus`. Later releases may add others. */
  readonly protocol: string;
  readonly points: number;
  /** The time since the last write. Absent if there was none. */
  readonly writtenAgoMs?: number;
  /** For `prometheus`, the paths of up to 20 databases that were written in the last minutes. */
  readonly databases?: readonly string[];
  /** Rejected requests, messages, lines and fields, by error code. */
  readonly refused: readonly ProtocolEvents[];
  /** Input that was changed or skipped without an error. */
  readonly adjusted: readonly ProtocolEvents[];
}

/** What a rejection counts, unless it is of a whole request. */
export type RejectedUnit = "points" | "unreadable";

/** The rejections or adjustments that have the same reason. */
export interface ProtocolEvents {
  /** An error code, or the name of an adjustment such as `timeTruncated`. */
  readonly reason: string;
  readonly count: number;
  /** How many of these rejections are single points. */
  readonly points?: number;
  /** How many are lines, messages or parts of messages that could not be read as points. The rest are whole requests. */
  readonly unreadable?: number;
  /** Describes the last one. It quotes a client's text: at most 300 characters, without control characters. */
  readonly example: string;
  /** The time since the last one. */
  readonly agoMs: number;
  /** For MQTT, the 20 most recent topics, the latest first. */
  readonly topics?: readonly TopicEvents[];
}

export interface TopicEvents {
  /** Shortened and escaped like an example. */
  readonly topic: string;
  /** The events since the topic entered the list. */
  readonly count: number;
  readonly agoMs: number;
  /** The settings of a rule that would avoid them. */
  readonly settings?: readonly string[];
}

/** The counters of all nodes that respond, added up. */
export interface ProtocolsReport {
  /** The protocols that have been used. */
  readonly protocols: readonly ProtocolTotals[];
  /** The nodes that are not counted, because they do not respond. */
  readonly silentNodes: readonly number[];
}

export interface ProtocolTotals extends ProtocolStatus {
  /** The most recent reason comes first. */
  readonly refused: readonly AdvisedEvents[];
  readonly adjusted: readonly AdvisedEvents[];
}

export interface AdvisedEvents extends ProtocolEvents {
  /** The node that saw the last one. */
  readonly node: number;
  readonly advice: string;
}
