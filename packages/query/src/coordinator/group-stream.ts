import {
  asRingtideError,
  type GroupNumber,
  groupName,
  hasCode,
  poll,
  type ReadMessage,
  RingtideError,
  type Steps,
  waitFor,
} from "@ringtide/common";
import { NEWEST_ENCODER_VERSION, sliceBatch } from "@ringtide/tsfile";
import type { QueryCluster, QueryOptions, ReadBlocks, Resumption } from "../api.ts";
import { type MemoryBudget, type QueryPacer, throwIfAborted } from "../budget.ts";
import type { Findings } from "../findings.ts";
import type { Fragment, ResolvedSeries } from "../model.ts";
import { columnBytes, seriesBytes } from "../series.ts";
import { UnencodedFragment } from "../wire/fragment.ts";
import { decodeMessage, type Message } from "../wire/message.ts";
import { type Continuation, continuationsOf, type DataMessage } from "./continuations.ts";

/** How often a response may lose its replica. Damage does not count: the cluster bounds the wait for a repair. */
const MAX_INTERRUPTIONS = 10;

/** The parts of a `QueryRun` that its streams use. */
export interface StreamingRun {
  readonly cluster: QueryCluster;
  readonly options: QueryOptions;
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
  readonly signal: AbortSignal;
  readonly findings: Findings;
}

type SeriesMessage = Extract<Message, { kind: "series" }>;
type Step = { readonly message: ReadMessage | undefined } | { readonly error: unknown };

/** The response of one replica to one fragment. */
interface Request extends Continuation {
  readonly messages: AsyncIterator<ReadMessage>;
  hasBegun: boolean;
  /** How many series the replica has named. */
  named: number;
}

/**
 * Streams one group's messages, reading one ahead. If the replica fails, another one continues behind the last message
 * that was returned, so the reader sees a single response.
 */
export class GroupStream {
  /** The series that the group has named, in path order. */
  readonly series: ResolvedSeries[] = [];
  receivedBytes = 0;
  blocks: ReadBlocks = { inRange: 0, decoded: 0, rows: 0, files: 0 };
  /** True once all messages were read. */
  isRead = false;
  readonly #run: StreamingRun;
  readonly #group: GroupNumber;
  readonly #fragment: Fragment;
  readonly #failures: RingtideError[] = [];
  #request: Request;
  /** The continuations that follow the current request. */
  #waiting: Continuation[] = [];
  #ahead: Step | Promise<Step> | undefined;
  #hasAllSeries = false;
  #last: DataMessage | undefined;
  #rows = 0;
  #isEnded = false;

  constructor(run: StreamingRun, group: GroupNumber, fragment: Fragment) {
    this.#run = run;
    this.#group = group;
    this.#fragment = fragment;
    this.#request = this.#ask({ fragment });
    this.#ahead = this.#pull();
  }

  /** Returns the next message, or undefined at the end. Throws FRAME_MALFORMED if it is of another kind. */
  *next<Kind extends Message["kind"]>(kind: Kind): Steps<Extract<Message, { kind: Kind }> | undefined> {
    const { options, budget } = this.#run;
    for (;;) {
      throwIfAborted(options.signal);
      if (this.#isEnded || this.#rows === this.#request.maxRows) return undefined;
      const step = yield* waitFor(this.#ahead ?? this.#pull());
      this.#ahead = undefined;
      throwIfAborted(options.signal);
      if (this.#isEnded) return undefined;
      if ("error" in step) this.#resumeAfter(asRingtideError(step.error));
      else if (step.message === undefined) this.#askNext();
      else {
        budget.release(step.message.length);
        this.#request.hasBegun = true;
        this.#ahead = this.#pull();
        const message = this.#take(decodeMessage(step.message));
        if (message?.kind === kind) return message as Extract<Message, { kind: Kind }>;
        if (message !== undefined)
          throw new RingtideError("FRAME_MALFORMED", `group ${this.#group} sent ${message.kind} instead of ${kind}`);
        yield;
      }
    }
  }

  /** Releases the memory of a response whose rows will not be read. The stream must still be closed. */
  discard(): void {
    const { budget } = this.#run;
    for (const series of this.series.splice(0)) budget.release(this.#bytesOf(series));
    if (this.#ahead === undefined) return;
    this.#ahead = Promise.resolve(this.#ahead).then((step) => {
      if ("message" in step) budget.release(step.message?.length ?? 0);
      return { message: undefined };
    });
  }

  async close(): Promise<void> {
    this.#isEnded = true;
    await this.#ahead;
    await this.#request.messages.return?.();
  }

  /** Returns what the reader is to get of a message, and records it as delivered. */
  #take(message: Message): SeriesMessage | DataMessage | undefined {
    if (message.kind === "blocks") {
      this.blocks = message.blocks;
      return undefined;
    }
    if (message.kind === "findings") {
      for (const finding of message.findings) this.#run.findings.add(finding);
      return undefined;
    }
    if (message.kind === "series") return this.#hasAllSeries ? this.#checkSeries(message) : this.#addSeries(message);
    const { newIn, maxRows = Number.POSITIVE_INFINITY } = this.#request;
    let found = newIn === undefined ? message : newIn(message);
    if (found?.kind === "rows") {
      const wanted = maxRows - this.#rows;
      if (found.batch.rows > wanted) found = { ...found, batch: sliceBatch(found.batch, 0, wanted) };
      this.#rows += found.batch.rows;
    }
    if (found !== undefined && hasPosition(found)) this.#last = found;
    return found;
  }

  #addSeries(message: SeriesMessage): SeriesMessage {
    for (const series of message.series) {
      this.#run.budget.reserve(this.#bytesOf(series));
      this.series.push(series);
    }
    this.#hasAllSeries = message.last;
    return message;
  }

  #bytesOf(series: ResolvedSeries): number {
    return seriesBytes(series) + columnBytes(this.#fragment);
  }

  /** Columns refer to series by index, so a replica that names other series cannot continue the response. */
  #checkSeries({ series, last }: SeriesMessage): undefined {
    const request = this.#request;
    const { series: expected, named } = request;
    request.named += series.length;
    if (expected === undefined) return undefined;
    if (series.every((one, at) => areEqual(one, expected[named + at])) && (!last || request.named === expected.length))
      return undefined;
    throw this.#notResumed(this.#failures.at(-1) as RingtideError, "the next replica has other series");
  }

  /** Asks for the rest of the response if another replica may be able to send it. Otherwise throws. */
  #resumeAfter(error: RingtideError): void {
    const { budget, signal } = this.#run;
    const previous = this.#failures.at(-1);
    if (signal.aborted || this.#failures.includes(error)) throw error;
    if (error.code !== "DISK_CORRUPT") {
      // Until a response begins, the cluster tries the other replicas itself.
      if (!this.#request.hasBegun && previous !== undefined)
        throw this.#notResumed(error, `before: ${previous.message}`);
      if (!this.#request.hasBegun || !this.#isInterruption(error)) throw error;
      if (this.#failures.length - this.#damage().length === MAX_INTERRUPTIONS)
        throw this.#notResumed(error, `it has lost its replica ${MAX_INTERRUPTIONS + 1} times`);
    }
    this.#failures.push(error);
    if (!this.#hasAllSeries) for (const series of this.series.splice(0)) budget.release(this.#bytesOf(series));
    const delivered = { series: this.series, last: this.#last, rows: this.#rows };
    // Once the series are known, the query cannot change its plan because more have been created.
    const maxSeries = this.#hasAllSeries ? undefined : this.#fragment.maxSeries;
    // A local replica that has failed is followed by a remote one, whose rows should be encoded.
    const fragment = { ...this.#fragment, maxSeries, compact: NEWEST_ENCODER_VERSION };
    const isUntouched = !this.#hasAllSeries && this.#last === undefined;
    this.#waiting = isUntouched ? [{ fragment }] : continuationsOf(fragment, delivered);
    this.#askNext({ error, count: this.#failures.length });
  }

  /** True if the error says that the replica is gone, rather than that the query is wrong or too large. */
  #isInterruption(error: RingtideError): boolean {
    if (this.#run.options.deadline.isOver) return false;
    // After two timeouts in a row, the fragment itself is probably too slow.
    if (error.code === "NET_TIMEOUT") return this.#failures.at(-1)?.code !== "NET_TIMEOUT";
    if (error.code === "OVERLOADED" || error.code === "SLOT_NOT_OWNED") return false;
    return error.spec.retryable || hasCode(error, "DISK_IO", "DISK_NOT_FOUND");
  }

  #notResumed(error: RingtideError, why: string): RingtideError {
    const message = `${error.message}. The read of ${groupName(this.#group)} cannot be resumed (${why}): run the query again`;
    return new RingtideError(error.code, message, { details: error.details, cause: error });
  }

  #damage(): readonly RingtideError[] {
    return this.#failures.filter(({ code }) => code === "DISK_CORRUPT");
  }

  #askNext(resumes?: Resumption): void {
    const next = this.#waiting.shift();
    if (next !== undefined) this.#request = this.#ask(next, resumes);
    else {
      this.#isEnded = true;
      this.isRead = true;
    }
  }

  #ask(continuation: Continuation, resumes?: Resumption): Request {
    const { cluster, options, signal } = this.#run;
    const how = { deadline: options.deadline, signal, damage: this.#damage(), resumes };
    const messages = cluster
      .run(this.#group, new UnencodedFragment(continuation.fragment), how)
      [Symbol.asyncIterator]();
    return { ...continuation, messages, hasBegun: false, named: 0 };
  }

  /** Never fails: an error is stored until the message is requested. */
  #pull(): Step | Promise<Step> {
    try {
      const next = poll(this.#request.messages);
      if (!(next instanceof Promise)) return this.#charge(next);
      return next.then(
        (arrived) => this.#charge(arrived),
        (error: unknown) => ({ error }),
      );
    } catch (error) {
      return { error };
    }
  }

  #charge(next: IteratorResult<ReadMessage>): Step {
    if (next.done === true) return { message: undefined };
    const message = next.value;
    try {
      this.#run.budget.reserve(message.length);
    } catch (error) {
      return { error };
    }
    this.receivedBytes += message.length;
    return { message };
  }
}

function hasPosition(message: DataMessage): boolean {
  if (message.kind === "rows") return message.batch.rows > 0;
  return (message.kind === "devices" ? message.runs : message.sets).length > 0;
}

function areEqual(a: ResolvedSeries, b: ResolvedSeries | undefined): boolean {
  return a.path === b?.path && a.type === b.type && a.tags === b.tags && String(a.patterns) === String(b.patterns);
}
