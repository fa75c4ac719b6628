import type { MessageBatch } from "@ringtide/cluster";
import { asRingtideError, hasCode, type RingtideError, sleep, type Timer } from "@ringtide/common";
import type { Port } from "@ringtide/rpc";
import type { Caller, EndpointHost } from "@ringtide/session";
import type { BatchWriter } from "../rows/batch-writer.ts";
import type { Reason } from "../rows/device-values.ts";
import { EventCounts } from "../rows/event-counts.ts";
import { Gathering } from "./gathering.ts";
import { type Message, type Receipt, type Sender, STALL_MS } from "./message.ts";
import type { Payloads } from "./payloads.ts";
import type { SparkplugWriter } from "./sparkplug/writer.ts";
import { WaitingSenders } from "./waiting-senders.ts";

/** A write waits for more messages until this time after the start of the previous one. */
const GATHER_MS = 10;
/** The limits of one write. They also bound the time for which reading messages blocks the event loop. */
const MAX_MESSAGES = 2000;
const MAX_BYTES = 1024 * 1024;
const FIRST_PAUSE_MS = 50;
const LONGEST_PAUSE_MS = 1000;

export type Reports = Pick<Port["reports"], "log" | "garbage">;

/** The messages of a write that were not written, and the reason. */
interface Failure {
  readonly error: RingtideError;
  readonly receipts: readonly Receipt[];
}

/** What all queues of a node share. */
export interface QueueParts {
  readonly host: EndpointHost;
  readonly reports: Reports;
  readonly payloads: Payloads;
  readonly sparkplug: SparkplugWriter;
  readonly writer: BatchWriter;
  /** While all queues together hold more than `maxBytes`, each one takes only a message at a time. */
  readonly total: { bytes: number; readonly maxBytes: number };
  /** Aborts when the node stops, which ends the retries. */
  readonly stopping: AbortSignal;
  /** Called when a queue has neither connections nor messages. */
  readonly unused: (queue: WriteQueue) => void;
}

/**
 * Writes the messages of all connections of one user. One write is in flight at a time, so messages take effect in the
 * order of their arrival, and those that arrive meanwhile form the next write.
 */
export class WriteQueue {
  readonly caller: Caller;
  /** The transient error for which the current write is being retried. */
  obstacle: RingtideError | undefined;
  readonly #parts: QueueParts;
  readonly #senders = new Set<Sender>();
  readonly #waiting = new WaitingSenders();
  /** The senders of the previous write that have not sent again. Once all have, waiting longer would gain little. */
  readonly #awaited = new Set<Sender>();
  #open = new Gathering();
  /** Stands for `#open` in the status of the node, once it has a message. */
  #openBatch: MessageBatch | undefined;
  #state: "idle" | "gathering" | "starting" | "writing" = "idle";
  #timer: Timer | undefined;
  #startedMs = Number.NEGATIVE_INFINITY;

  constructor(caller: Caller, parts: QueueParts) {
    this.caller = caller;
    this.#parts = parts;
  }

  join(sender: Sender): void {
    this.#senders.add(sender);
  }

  leave(sender: Sender): void {
    this.#senders.delete(sender);
    this.#waiting.leave(sender, this.#nowMs);
    this.#awaited.delete(sender);
    this.#schedule();
  }

  noteHangUp(sender: Sender): void {
    this.#waiting.noteHangUp(sender, this.#nowMs);
  }

  /** Closes the connections if the user was dropped or has a new password. A write would notice that too. */
  checkLogIn(): void {
    try {
      this.caller.node.sessions.requireCurrent(this.caller.principal);
    } catch (error) {
      for (const sender of this.#senders) sender.fail(asRingtideError(error));
    }
  }

  /** If there is no room, the sender is told to proceed when there is. */
  hasRoomFor(sender: Sender): boolean {
    if (this.#hasRoom) return true;
    this.#waiting.add(sender, this.#nowMs);
    return false;
  }

  get #hasRoom(): boolean {
    if (this.#state === "idle") return true;
    const { total } = this.#parts;
    return this.obstacle === undefined && !this.#isFull && total.bytes < total.maxBytes;
  }

  get #isFull(): boolean {
    const { receipts, sizeBytes } = this.#open;
    return receipts.length >= MAX_MESSAGES || sizeBytes >= Math.min(MAX_BYTES, this.#parts.writer.maxBatchBytes);
  }

  /** How long the next message on this topic must wait for the clock. */
  delayMs(topic: string): number {
    return this.#parts.payloads.arrivals.delayMs(topic);
  }

  /** `times` has the arrival times that an earlier transmission of the message was given, and receives new ones. */
  add(message: Message, receipt: Receipt, times: bigint[]): void {
    this.#append(receipt, message.payload.length, (open) => this.#parts.payloads.read(message, open, times));
  }

  /** Counts and acknowledges a message without reading its payload. */
  reject(receipt: Receipt, { code, message }: Reason): void {
    this.#append(receipt, 0, (open) => {
      open.refuse({ code, message: withTopic(receipt.topic, message) });
      this.#parts.payloads.noteRejected(receipt.topic, open);
    });
  }

  /** Counts lost messages with QoS 0, given the topic of each. */
  countDropped(topics: readonly string[], cause: RingtideError): void {
    const dropped = new EventCounts<"messageDropped">();
    for (const topic of topics) dropped.add("messageDropped", 1, withTopic(topic, cause.message), topic);
    dropped.report((...events) => this.#parts.host.protocols.adjusted("mqtt", ...events));
  }

  #append(receipt: Receipt, payloadBytes: number, read: (into: Gathering) => void): void {
    const open = this.#open;
    const before = open.sizeBytes;
    this.#openBatch ??= this.caller.node.cluster.messageBatches.begin();
    open.receipts.push(receipt);
    open.payloadBytes += receipt.topic.length + payloadBytes;
    read(open);
    this.#parts.total.bytes += open.sizeBytes - before;
    // Nobody waits for a message with QoS 0, so more of them may follow.
    if (receipt.qos > 0) this.#awaited.delete(receipt.sender);
    this.#schedule();
  }

  #schedule(): void {
    const { host, unused } = this.#parts;
    if (this.#state === "starting" || this.#state === "writing") return;
    if (this.#open.receipts.length === 0) {
      if (this.#senders.size === 0) unused(this);
      return;
    }
    const { cluster } = this.caller.node;
    const isDelayed = host.config.commitDelayMs > 0;
    const isReady = this.#isFull || (this.#awaited.size === 0 && !isDelayed);
    if (this.#state === "gathering" && !isReady) return;
    const ownMs = this.#startedMs + (isDelayed ? host.config.commitDelayMs : GATHER_MS) - host.clock.monotonicMs();
    // Other inserts are held until the coordinator's next entry, so this write joins them. Tablets begin no interval there.
    const waitMs = isReady ? 0 : cluster.data.commitDelayMs || ownMs;
    this.#timer?.cancel();
    this.#state = waitMs > 0 ? "gathering" : "starting";
    if (waitMs > 0) this.#timer = host.clock.setTimer(waitMs, () => void this.#writeNext());
    else host.clock.endOfTurn(() => void this.#writeNext());
  }

  async #writeNext(): Promise<void> {
    const { host, total } = this.#parts;
    const gathering = this.#open;
    const { sizeBytes } = gathering;
    const batch = this.#openBatch as MessageBatch;
    this.#open = new Gathering();
    this.#openBatch = undefined;
    this.#state = "writing";
    this.#startedMs = host.clock.monotonicMs();
    gathering.report(host.protocols);
    const writing = this.#write(gathering, batch.sinceMs);
    this.#wake();
    const failure = await writing;
    this.caller.node.cluster.messageBatches.end(batch);
    total.bytes -= sizeBytes;
    this.obstacle = undefined;
    this.#awaited.clear();
    const senders = new Set<Sender>();
    for (const receipt of gathering.receipts) {
      receipt.isDone = true;
      senders.add(receipt.sender);
    }
    const failed = new Set<Sender>();
    for (const receipt of failure?.receipts ?? []) {
      receipt.isDone = false;
      failed.add(receipt.sender);
    }
    for (const sender of senders) if (this.#senders.has(sender)) this.#awaited.add(sender);
    this.#log(gathering, failure);
    this.#state = "idle";
    this.#schedule();
    if (failure !== undefined) for (const sender of failed) sender.fail(failure.error);
    this.#wake();
    for (const sender of senders) sender.proceed();
  }

  #wake(): void {
    // A sender that fills the queue again goes to the end of the line.
    for (const sender of this.#waiting.inTurn(this.#nowMs)) {
      if (!this.#hasRoom) return;
      this.#waiting.remove(sender);
      sender.proceed();
    }
  }

  get #nowMs(): number {
    return this.#parts.host.clock.monotonicMs();
  }

  /**
   * Retries until the oldest message has waited too long. Messages for a tenant without disk space fail at once, because
   * those of other tenants would wait behind them.
   */
  async #write(gathering: Gathering, sinceMs: number): Promise<Failure | undefined> {
    const { host, stopping, payloads } = this.#parts;
    const { receipts } = gathering;
    const { arrivedMs, sender } = receipts[0] as Receipt;
    const caller = { ...this.caller, principal: { ...this.caller.principal, from: sender.from } };
    let written: { readonly deferred: Failure | undefined } | undefined;
    for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)) {
      try {
        if (gathering.stale.length > 0) {
          await payloads.lastSeen.settle(gathering);
          gathering.report(host.protocols);
        }
        if (gathering.choices.length > 0) {
          await payloads.texts.choose(gathering);
          gathering.report(host.protocols);
        }
        written ??= { deferred: await this.#writeRows(caller, gathering) };
        if (gathering.sparkplug.length === 0) return written.deferred;
        const deferred = await this.#writeSparkplug(caller, gathering, sinceMs);
        if (deferred === undefined) return written.deferred;
        return { error: deferred.error, receipts: [...(written.deferred?.receipts ?? []), ...deferred.receipts] };
      } catch (thrown) {
        const error = asRingtideError(thrown);
        host.calls.failed(error);
        if (this.obstacle === undefined) host.protocols.refused("mqtt", error.code, receipts.length, error.message);
        this.obstacle = error;
        const leftMs = arrivedMs + STALL_MS - host.clock.monotonicMs();
        if (hasCode(error, "UNAUTHENTICATED") || leftMs <= 0 || stopping.aborted) return { error, receipts };
        await sleep(host.clock, Math.min(pauseMs, leftMs));
      }
    }
  }

  /** Returns the messages for a tenant without disk space. */
  async #writeRows(caller: Caller, { batch, receipts }: Gathering): Promise<Failure | undefined> {
    const { host, writer } = this.#parts;
    if (batch.rows === 0) return undefined;
    const { refusals, deferred } = await caller.node.sessions.writeGate.run(
      { user: caller.principal.name, protocol: "mqtt" },
      batch.sizeBytes,
      () => writer.write(caller, batch),
    );
    for (const refusal of refusals) (receipts[refusal.origin] as Receipt).refusal ??= refusal;
    if (deferred === undefined) return undefined;
    const { error, origins } = deferred;
    host.calls.failed(error);
    host.protocols.refused("mqtt", error.code, origins.size, error.message);
    return { error, receipts: receipts.filter((_, origin) => origins.has(origin)) };
  }

  /** The same for Sparkplug, whose messages all belong to one tenant. */
  async #writeSparkplug(
    caller: Caller,
    { sparkplug: messages }: Gathering,
    sinceMs: number,
  ): Promise<Failure | undefined> {
    const { sparkplug, writer } = this.#parts;
    const error = await sparkplug.write({
      caller,
      messages,
      sinceMs,
      key: queueKey(caller),
      maxBytes: writer.maxBatchBytes,
      writeRows: async (rows) => (await this.#writeRows(caller, rows))?.error,
    });
    return error && { error, receipts: messages.map(({ receipt }) => receipt) };
  }

  #log({ receipts }: Gathering, failure: Failure | undefined): void {
    const { reports } = this.#parts;
    const user = this.caller.principal.name;
    const refused = receipts.filter(({ refusal }) => refusal !== undefined);
    const [first] = refused;
    if (first?.refusal !== undefined) {
      const { code, message: problem } = first.refusal;
      reports.log("warn", "rejected MQTT messages", first.sender.from, {
        user,
        messages: refused.length,
        topic: first.topic.slice(0, 100),
        code,
        problem,
      });
    }
    if (failure === undefined) return;
    const dropped = failure.receipts.filter(({ qos }) => qos === 0).map(({ topic }) => topic);
    this.countDropped(dropped, failure.error);
  }
}

/** The connections of a queue end together, so each token has its own. */
export function queueKey({ principal }: Caller): string {
  return `${principal.name}\0${principal.token?.hash ?? principal.credential}`;
}

function withTopic(topic: string, problem: string): string {
  return `topic ${topic.slice(0, 100)}: ${problem}`;
}
