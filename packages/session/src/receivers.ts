/* The destinations of alerts. Statements only name them; their addresses and secrets stay in a file of each node. */

import type { ReceiversStatus } from "@ringtide/cluster";

export const RECEIVER_KINDS = ["email", "teams", "discord", "telegram", "ntfy", "webhook", "alertmanager"] as const;
export type ReceiverKind = (typeof RECEIVER_KINDS)[number];

/** The statuses with which an HTTP or SMTP server rejects the content of a message. */
export const CONTENT_STATUSES: readonly unknown[] = [400, 413, 422, 550, 552, 554];

/** The state of one instance of a rule. Names and values may be any text. */
export interface AlertMessage {
  /** Becomes the label `alertname`. */
  readonly name: string;
  /** The labels that identify the instance: `device`, or its tags. */
  readonly instance: Readonly<Record<string, string>>;
  /** The LABELS of the rule. */
  readonly labels: Readonly<Record<string, string>>;
  /** What may change during an episode, such as `max_value(temperature)`, `reason` or `error`. */
  readonly annotations: Readonly<Record<string, string>>;
  readonly startsAtMs: number;
  /** Undefined while the instance is firing. */
  readonly endsAtMs?: number | undefined;
}

/** The outcome of one request. */
export interface Delivery {
  /** The host and port. */
  readonly target: string;
  /** The HTTP or SMTP status. Undefined if there was no response. */
  readonly status?: number | undefined;
  /** Why the request failed, without secrets. Undefined if it succeeded. */
  readonly error?: string | undefined;
}

/** The receivers of this node. They change when their file does. */
export interface Receivers {
  names(): readonly string[];
  status(): ReceiversStatus;
  /** Returns undefined if this node lacks the receiver. */
  kind(name: string): ReceiverKind | undefined;
  /**
   * Waits for the receiver's rate limit, and tries once to send the alerts to each of its addresses. Throws unless at
   * least one accepts them. The error's message has no secret, and its detail `status` is the server's status, if any.
   */
  send(name: string, alerts: readonly AlertMessage[], signal: AbortSignal): Promise<readonly Delivery[]>;
}
