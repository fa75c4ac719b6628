import type { RingtideError } from "@ringtide/common";
import type { Reason } from "../rows/device-values.ts";

/** The content of a PUBLISH packet. */
export interface Message {
  readonly topic: string;
  readonly payload: Uint8Array;
  /** True only in a bridge's replay of its retained messages. Any other message with RETAIN is a new reading. */
  readonly isRetained: boolean;
  /** The DUP flag: the client may have sent this message before. */
  readonly isResent: boolean;
  /** True while a bridge sends what it has queued, so that the arrival says little about the time. */
  readonly isBacklog?: boolean | undefined;
}

/** What is kept of a message until it is acknowledged. */
export interface Receipt {
  readonly sender: Sender;
  readonly topic: string;
  readonly qos: number;
  readonly id: number;
  readonly arrivedMs: number;
  /** True once everything that can be written is committed. */
  isDone: boolean;
  /** The first reason for which the message, or a part of it, was rejected. */
  refusal: Reason | undefined;
}

/** A connection, as the queue of its messages sees it. */
export interface Sender {
  /** The client's address. */
  readonly from: string;
  /** Sends the acknowledgements that are due, and reads more if there is room. */
  proceed(): void;
  /** Closes the connection without acknowledging the remaining messages. */
  fail(error: RingtideError): void;
}

/** A new connection must send its CONNECT packet within this time. */
export const CONNECT_MS = 10_000;

/** A message that cannot be written for this long ends its connection. */
export const STALL_MS = 30_000;

/** Where all payloads but IoTDB's JSON are stored. */
export const DATABASE = "root.mqtt";

/** The limit on the keys or measurements of one JSON message. */
export const MAX_NAMES = 10_000;

/** Without a rule, the first of these keys that an object has is its time. */
export const TIME_KEYS = ["time", "timestamp", "Time", "Timestamp"] as const;
