/** Senders that keep, retry and drop data as Telegraf and a mosquitto bridge do. */
import { EventEmitter } from "node:events";
import { Publisher } from "../../support/mqtt-publisher.ts";
import { pause } from "./load.ts";
import type { NodeProcess } from "./node-process.ts";
import { httpUrlOf, mqttAddressOf, requiresTls } from "./protocol-cluster.ts";

const FIRST_TIME = 1_700_000_000_000;
/** A sender writes to this many devices in turn, and moves on to new ones, so that series are created during faults. */
const DEVICES = 6;
const ROWS_PER_GENERATION = 1500;
const FLUSH_MS = 250;
const RETRY_MS = 1000;
/** Telegraf's defaults: `timeout`, `metric_batch_size` and `metric_buffer_limit`. */
const TIMEOUT_MS = 5000;
const BATCH_ROWS = 1000;
const BUFFER_ROWS = 10_000;
const MESSAGES_IN_FLIGHT = 200;

export const FIELDS = ["v", "s"] as const;

export interface Row {
  readonly device: string;
  readonly time: number;
  readonly v: number;
  readonly s: string;
}

/** Where and how senders write. */
export interface SenderTarget {
  /** The nodes that may get requests. */
  readonly serving: readonly NodeProcess[];
  readonly login?: { readonly user: string; readonly password: string };
  /** The pause between two batches. */
  readonly flushMs?: number;
  /** The timestamp of a row. Default: consecutive milliseconds in the past. */
  readonly timeOf?: (index: number) => number;
}

/** Rows are numbered from 0 and arise at a fixed rate, whether or not the cluster takes them. */
export abstract class Sender {
  abstract readonly protocol: "line" | "mqtt";
  readonly name: string;
  /** The rows before this one are acknowledged or dropped. */
  settledRows = 0;
  droppedRows = 0;
  /** Requests without a response, and connections that ended. */
  networkErrors = 0;
  /** The longest wait for a response or an acknowledgement on one connection. */
  slowestMs = 0;
  readonly problems = new Set<string>();
  protected readonly target: SenderTarget;
  readonly #rowsPerSecond: number;
  /** Wall time, so that current timestamps do not fall behind for good after the machine was suspended. */
  readonly #sinceMs = Date.now();
  #untilMs = Number.POSITIVE_INFINITY;
  #turn: number;
  protected isAborted = false;

  constructor(target: SenderTarget, number: number, rowsPerSecond: number) {
    this.name = `s${number}`;
    this.target = target;
    this.#rowsPerSecond = rowsPerSecond;
    this.#turn = number;
  }

  /** Sends until `finish` was called and all rows are settled, or until `abort`. */
  abstract run(): Promise<void>;
  abstract pathOf(device: string): string;

  get rows(): number {
    return Math.floor(((Math.min(Date.now(), this.#untilMs) - this.#sinceMs) * this.#rowsPerSecond) / 1000);
  }

  get isDone(): boolean {
    return this.isAborted || (Number.isFinite(this.#untilMs) && this.settledRows === this.rows);
  }

  rowAt(index: number): Row {
    const device = `d${Math.floor(index / ROWS_PER_GENERATION) * DEVICES + (index % DEVICES)}`;
    const time = this.target.timeOf?.(index) ?? FIRST_TIME + index;
    return { device, time, v: index + 0.25, s: `${this.name} row ${index}` };
  }

  finish(): void {
    this.#untilMs = Date.now();
  }

  abort(): void {
    this.isAborted = true;
  }

  protected nextNode(): NodeProcess | undefined {
    const { serving } = this.target;
    return serving[this.#turn++ % serving.length];
  }

  protected drop(rows: number, why: string): void {
    this.droppedRows += rows;
    this.problems.add(`${this.name} dropped rows: ${why}`);
  }
}

/** Retries a batch after 5xx, a network error or a timeout, and drops it after 4xx. */
export class LineSender extends Sender {
  readonly protocol = "line";
  /** Emits a node's number when a request to it begins. */
  readonly requests = new EventEmitter();
  /** The count of each status. */
  readonly statuses: Record<number, number> = {};
  timeouts = 0;
  /** A request for a row before this one has failed, and may still take effect. */
  retriedRows = 0;

  pathOf(device: string): string {
    return `root.telegraf.${this.name}.host:${device}`;
  }

  async run(): Promise<void> {
    while (!this.isDone) {
      const excess = this.rows - this.settledRows - BUFFER_ROWS;
      if (excess > 0) {
        this.drop(excess, "its buffer is full");
        this.settledRows += excess;
      }
      const count = Math.min(this.rows - this.settledRows, BATCH_ROWS);
      const node = this.nextNode();
      const isSettled = count === 0 || (node !== undefined && (await this.#post(node, count)));
      if (isSettled) this.settledRows += count;
      else this.retriedRows = this.settledRows + count;
      await pause(isSettled ? (this.target.flushMs ?? FLUSH_MS) : RETRY_MS);
    }
  }

  /** Returns false if the rows must be sent again. */
  async #post(node: NodeProcess, count: number): Promise<boolean> {
    const lines = Array.from({ length: count }, (_, i) => {
      const { device, time, v, s } = this.rowAt(this.settledRows + i);
      return `${this.name},host=${device} v=${v},s="${s}" ${time}000000\n`;
    });
    const { login } = this.target;
    const query = new URLSearchParams({ db: "telegraf", ...(login && { u: login.user, p: login.password }) });
    const url = `${httpUrlOf(node)}/write?${query}`;
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const sinceMs = performance.now();
    this.requests.emit(String(node.number));
    const answer = await fetch(url, { method: "POST", body: lines.join(""), signal })
      .then(async (response) => ({ response, text: await response.text() }))
      .catch(() => void (signal.aborted ? this.timeouts++ : this.networkErrors++));
    this.slowestMs = Math.max(this.slowestMs, performance.now() - sinceMs);
    if (answer === undefined) return false;
    const { status, headers } = answer.response;
    this.statuses[status] = (this.statuses[status] ?? 0) + 1;
    if (status === 503 && !headers.has("retry-after")) this.problems.add(`503 without Retry-After: ${answer.text}`);
    if (status >= 500 && status !== 503) this.problems.add(`status ${status}: ${answer.text}`);
    if (status !== 204 && status < 500) this.drop(count, `status ${status}: ${answer.text}`);
    return status < 500;
  }
}

/** Publishes with QoS 1. When its connection ends, it sends the unacknowledged messages again to the next node. */
export class BridgeSender extends Sender {
  readonly protocol = "mqtt";
  /** The rows before this one have been published at least once. */
  publishedRows = 0;
  /** The node that it is connected to. */
  node: NodeProcess | undefined;
  readonly #version: 4 | 5;

  constructor(target: SenderTarget, number: number, rowsPerSecond: number, version: 4 | 5) {
    super(target, number, rowsPerSecond);
    this.#version = version;
  }

  pathOf(device: string): string {
    return `root.mqtt.${this.name}.${device}`;
  }

  async run(): Promise<void> {
    while (!this.isDone) {
      this.node = this.nextNode();
      if (this.node !== undefined) await this.#publishTo(this.node);
      this.node = undefined;
      if (this.isDone) return;
      this.networkErrors++;
      await pause(RETRY_MS);
    }
  }

  async #publishTo(node: NodeProcess): Promise<void> {
    /** When each unacknowledged message was sent, oldest first. */
    const sentMs: number[] = [];
    const { login } = this.target;
    const publisher = new Publisher(mqttAddressOf(node), {
      clientId: this.name,
      protocolVersion: this.#version,
      usesTls: requiresTls(node),
      ...(login && { login: { username: login.user, password: Buffer.from(login.password) } }),
      acknowledged: (messageId, reasonCode) => {
        const sinceMs = sentMs.shift();
        if (sinceMs === undefined || messageId !== idOf(this.settledRows))
          this.problems.add(`${this.name} got an acknowledgement out of order`);
        if (reasonCode >= 0x80) this.drop(1, `reason code 0x${reasonCode.toString(16)}`);
        this.slowestMs = Math.max(this.slowestMs, performance.now() - (sinceMs ?? performance.now()));
        this.settledRows++;
      },
    });
    const isAccepted = await publisher.accepted;
    while (isAccepted && !publisher.isClosed && !this.isDone) {
      const end = Math.min(this.rows, this.settledRows + MESSAGES_IN_FLIGHT);
      for (let index = this.settledRows + sentMs.length; index < end; index++) {
        const { device, ...payload } = this.rowAt(index);
        publisher.publish(`${this.name}/${device}`, JSON.stringify(payload), idOf(index), index < this.publishedRows);
        sentMs.push(performance.now());
      }
      this.publishedRows = Math.max(this.publishedRows, end);
      await pause(this.target.flushMs ?? FLUSH_MS);
    }
    publisher.close();
  }
}

function idOf(index: number): number {
  return (index % 65_535) + 1;
}
