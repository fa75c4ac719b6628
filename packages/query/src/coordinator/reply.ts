import {
  abortWith,
  asRingtideError,
  drive,
  type GroupNumber,
  hasCode,
  poll,
  RingtideError,
  type Steps,
  within,
} from "@ringtide/common";
import { type ColumnBatch, NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import {
  type DialectRules,
  OWN_RULES,
  type QueryCluster,
  type QueryOptions,
  type ReadBlocks,
  type Received,
  type ResultColumn,
  type ResultSet,
} from "../api.ts";
import { MemoryBudget, QueryPacer, throwIfAborted } from "../budget.ts";
import { Findings } from "../findings.ts";
import type { DevicesMessage, Fragment, Operation, ResolvedSeries, RowsMessage, SetsMessage } from "../model.ts";
import type { Note } from "../note.ts";
import { GroupStream, type StreamingRun } from "./group-stream.ts";

type BatchStep = IteratorResult<ColumnBatch>;

/** Wraps batches so that the query is closed at their end, on an error, and on `return()`, even before any read. */
export class ClosingBatches implements AsyncIterableIterator<ColumnBatch> {
  readonly #run: QueryRun;
  readonly #batches: AsyncGenerator<ColumnBatch>;

  constructor(run: QueryRun, batches: AsyncGenerator<ColumnBatch>) {
    this.#run = run;
    this.#batches = batches;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Like `next`, but returns a promise only if the query must wait, or has failed. */
  poll(): BatchStep | Promise<BatchStep> {
    const { signal } = this.#run.options;
    if (signal.aborted) return this.#fail(signal.reason);
    try {
      const step = poll(this.#batches);
      if (!(step instanceof Promise)) return this.#deliver(step);
      return step.then(
        (arrived) => this.#deliver(arrived),
        (error: unknown) => this.#fail(error),
      );
    } catch (error) {
      return this.#fail(error);
    }
  }

  next(): Promise<BatchStep> {
    return Promise.resolve(this.poll());
  }

  async return(): Promise<BatchStep> {
    await this.#run.close();
    await this.#batches.return(undefined);
    return { done: true, value: undefined };
  }

  #deliver(step: BatchStep): BatchStep | Promise<BatchStep> {
    const run = this.#run;
    if (step.done === true && !run.isRead)
      return run.close().then(
        () => step,
        (error: unknown) => this.#fail(error),
      );
    const { progress } = run.options;
    if (step.done === true) run.release();
    else if (progress !== undefined) progress.rows += step.value.rows;
    return step;
  }

  async #fail(error: unknown): Promise<never> {
    await this.#run.close();
    throwIfAborted(this.#run.options.signal);
    throw asRingtideError(error);
  }
}

/** Describes a small result without timestamps. */
export function showResult(columns: readonly ResultColumn[]): Omit<ResultSet, "batches"> {
  return { columns, hasTime: false, descending: false, timesOrdered: true, operation: "SHOW" };
}

/** Created once, because every query ends with this error and its stack trace is of no use. */
const CLOSED = new RingtideError("QUERY_CANCELLED", "the result was closed");
/** How long `close` waits. Anything that still holds a reply, such as a local disk read, ends on its own. */
const CLOSE_LIMIT_MS = 1000;

/** A fragment without the fields that depend on the group and on the cluster. */
export type FragmentRequest = Omit<Fragment, "compact" | "numbersSeries" | "countsBlocks" | "expired" | "visible">;

/** Builds a fragment without a filter, with all series aligned by time. */
export function plainFragment(
  { options }: QueryRun,
  { patterns, range }: Pick<Fragment, "patterns" | "range">,
  operation: Operation,
): FragmentRequest {
  return {
    patterns,
    filterPatterns: [],
    range,
    predicate: undefined,
    byDevice: false,
    descending: false,
    maxMemoryBytes: options.maxMemoryBytes,
    operation,
  };
}

/** Returns the patterns whose points a fragment may read. The notes on a missing path list series up to `root`. */
function patternsWithPoints({ patterns, filterPatterns, operation, needsPoint }: FragmentRequest): readonly string[] {
  return operation.kind === "listSeries" && needsPoint !== true ? [] : [...patterns, ...filterPatterns];
}

export interface OpenReplies {
  readonly replies: readonly GroupReply[];
  /** Cancels the fragments and releases their memory. Call it at most once, while no read is pending. */
  discard(): void;
}

/** Owns one query's resources: its memory and the replies of the groups. `close` releases both. */
export class QueryRun {
  readonly cluster: QueryCluster;
  readonly options: QueryOptions;
  readonly rules: DialectRules;
  /** True if the replicas report how many blocks they read. */
  readonly countsBlocks: boolean;
  readonly budget: MemoryBudget;
  /** Aborted when the caller aborts or the query ends. */
  readonly signal: AbortSignal;
  readonly pacer: QueryPacer;
  /** Returned with the result. */
  readonly notes: Note[] = [];
  readonly findings: Findings = new Findings();
  readonly #over = new AbortController();
  readonly #leaveCaller: () => void;
  readonly #replies: GroupReply[] = [];
  readonly #discarded: GroupReply[] = [];
  #hasFollowUps = false;
  /** The totals of the follow-up runs that have ended. */
  #followUps: Traffic = { receivedBytes: 0, blocks: { inRange: 0, decoded: 0, rows: 0, files: 0 } };

  constructor(cluster: QueryCluster, options: QueryOptions, countsBlocks = false) {
    this.cluster = cluster;
    this.countsBlocks = countsBlocks;
    this.options = options;
    this.rules = options.rules ?? OWN_RULES;
    this.budget = new MemoryBudget(options.maxMemoryBytes);
    // V8 allocates a function in the old generation if it is written directly in the assignment of a property.
    const bufferedBytes = (): number => this.budget.usedBytes;
    if (options.progress !== undefined) options.progress.bufferedBytes = bufferedBytes;
    this.signal = this.#over.signal;
    this.#leaveCaller = abortWith(this.#over, options.signal);
    this.pacer = new QueryPacer(options.deadline.clock, options.signal);
  }

  /** Starts the fragments in their groups, and resolves when every group has listed its series. */
  async openSelect(fragments: ReadonlyMap<GroupNumber, FragmentRequest>): Promise<GroupReply[]> {
    return await drive(this.openSelectInSteps(fragments), this.pacer);
  }

  *openSelectInSteps(fragments: ReadonlyMap<GroupNumber, FragmentRequest>): Steps<GroupReply[]> {
    const replies = this.open(fragments);
    // The failure of one group must not wait for the response of another.
    if (replies.length === 1) yield* (replies[0] as GroupReply).readSeries();
    else yield Promise.all(replies.map((reply) => this.#readSeriesOf(reply)));
    return replies;
  }

  async #readSeriesOf(reply: GroupReply): Promise<void> {
    await drive(reply.readSeries(), this.pacer);
  }

  /**
   * Like `openSelect`, for responses that may not be needed. If a group refuses its fragment, it cancels all, so that
   * the query can try others. Returns undefined if a group exceeds its memory or `maxSeries`.
   */
  async openIfFits(fragments: ReadonlyMap<GroupNumber, FragmentRequest>): Promise<OpenReplies | undefined> {
    const { cluster, options, budget, pacer, findings } = this;
    const abort = new AbortController();
    abortWith(abort, this.signal);
    const replies = this.open(fragments, { cluster, options, budget, pacer, findings, signal: abort.signal });
    const discard = (): void => {
      abort.abort(CLOSED);
      for (const reply of replies) {
        reply.discard();
        this.#replies.splice(this.#replies.indexOf(reply), 1);
        this.#discarded.push(reply);
      }
    };
    const refusals: unknown[] = [];
    const onError = (error: unknown): void => {
      if (!hasCode(error, "QUERY_TOO_LARGE", "SQL_SEMANTIC")) throw error;
      refusals.push(error);
    };
    await Promise.all(replies.map((reply) => this.#readSeriesOf(reply).catch(onError)));
    if (refusals.length === 0) return { replies, discard };
    discard();
    for (const error of refusals) if (!hasCode(error, "QUERY_TOO_LARGE")) throw error;
    return undefined;
  }

  open(fragments: ReadonlyMap<GroupNumber, FragmentRequest>, run: StreamingRun = this): GroupReply[] {
    const replies = [...fragments].map(([group, fragment]) => {
      const { visible } = this.cluster;
      const expired = this.cluster.expired?.(patternsWithPoints(fragment)) ?? [];
      const compact = this.cluster.isLocal?.(group) === true ? undefined : NEWEST_ENCODER_VERSION;
      const numbersSeries = this.rules.order !== undefined;
      const { countsBlocks } = this;
      const asked = {
        ...fragment,
        expired,
        visible,
        compact,
        numbersSeries,
        countsBlocks,
        user: this.options.user,
        reportsFindings: mayHaveFindings(fragment),
      };
      return new GroupReply(group, run, asked);
    });
    this.#replies.push(...replies);
    return replies;
  }

  /** Starts the same fragment in all these groups. */
  openAll(groups: readonly GroupNumber[], fragment: FragmentRequest): GroupReply[] {
    return this.open(new Map(groups.map((group) => [group, fragment])));
  }

  /**
   * Makes a further request in a run of its own, because a run keeps its replies until it is closed. `read` sees the
   * current groups, and is called again if one of them splits. Its bytes and blocks count for this run.
   */
  followUp<T>(read: (run: QueryRun) => Promise<T>): Promise<T> {
    this.#hasFollowUps = true;
    const { progress: _, ...options } = this.options;
    const attempt = async (cluster: QueryCluster): Promise<T> => {
      const run = new QueryRun(cluster, { ...options, signal: this.signal }, this.countsBlocks);
      try {
        return await read(run);
      } finally {
        this.#followUps = run.#replies.reduce(addTraffic, this.#followUps);
        await run.close();
      }
    };
    return this.cluster.askLater?.(attempt) ?? attempt(this.cluster);
  }

  /** The number of series that the groups have selected. */
  get seriesCount(): number {
    return this.#replies.reduce((total, { series, seriesCount }) => total + (seriesCount ?? series.length), 0);
  }

  get namedSeries(): readonly ResolvedSeries[] {
    return this.#replies.flatMap(({ series }) => series);
  }

  /** What the groups have sent so far. */
  get received(): Received {
    const { receivedBytes, blocks } = this.#replies.reduce(addTraffic, this.#followUps);
    return {
      groups: new Set(this.#replies.map(({ group }) => group)).size,
      series: this.seriesCount,
      bytes: receivedBytes,
      blocks: this.countsBlocks ? blocks : undefined,
    };
  }

  /** True once all replies were read to their ends. They then hold nothing on the replicas. */
  get isRead(): boolean {
    // A follow-up may be running, which `close` has to abort.
    return !this.#hasFollowUps && this.#discarded.length === 0 && this.#replies.every((reply) => reply.isRead);
  }

  /** Ends a query that `isRead`. */
  release(): void {
    this.#leaveCaller();
  }

  /** Resolves when the replies are released, or after CLOSE_LIMIT_MS, so that a hung disk cannot block the caller. */
  async close(): Promise<void> {
    this.release();
    if (this.isRead) return;
    this.#over.abort(CLOSED);
    const closed = Promise.all([...this.#replies, ...this.#discarded].map((reply) => reply.close()));
    await within(closed, this.options.deadline.clock, CLOSE_LIMIT_MS, () => CLOSED).catch(unlessClosed);
  }
}

type Traffic = Pick<GroupReply, "receivedBytes" | "blocks">;

function addTraffic(a: Traffic, b: Traffic): Traffic {
  return {
    receivedBytes: a.receivedBytes + b.receivedBytes,
    blocks: {
      inRange: a.blocks.inRange + b.blocks.inRange,
      decoded: a.blocks.decoded + b.blocks.decoded,
      rows: a.blocks.rows + b.blocks.rows,
      files: a.blocks.files + b.blocks.files,
    },
  };
}

function unlessClosed(error: unknown): void {
  if (error !== CLOSED) throw error;
}

/** One group's response, with a check that each message is of the expected kind. */
export class GroupReply {
  readonly group: GroupNumber;
  readonly operation: Operation;
  /** The number of selected series, if the group names only some. */
  seriesCount: number | undefined;
  readonly #stream: GroupStream;
  readonly #pacer: QueryPacer;
  readonly #namesColumns: boolean;
  #peeked: RowsMessage | undefined;
  /** The device of the most recent rows. */
  #device: number | undefined;

  constructor(group: GroupNumber, run: StreamingRun, fragment: Fragment) {
    this.group = group;
    this.operation = fragment.operation;
    this.#stream = new GroupStream(run, group, fragment);
    this.#pacer = run.pacer;
    this.#namesColumns = fragment.operation.kind === "aggregate";
  }

  /** The series that the group has listed, in path order. */
  get series(): readonly ResolvedSeries[] {
    return this.#stream.series;
  }

  /** True once all messages were read. */
  get isRead(): boolean {
    return this.#stream.isRead;
  }

  get receivedBytes(): number {
    return this.#stream.receivedBytes;
  }

  get blocks(): ReadBlocks {
    return this.#stream.blocks;
  }

  *readSeries(): Steps<void> {
    for (;;) {
      const message = yield* this.#stream.next("series");
      if (message === undefined) {
        throw new RingtideError(
          "FRAME_MALFORMED",
          `group ${this.group} responded to a query without listing its series`,
        );
      }
      this.seriesCount = message.total;
      if (message.last) return;
      yield;
    }
  }

  async nextRows(): Promise<RowsMessage | undefined> {
    const rows = await this.peekRows();
    this.#peeked = undefined;
    return rows;
  }

  /** Returns the rows that nextRows will return. */
  async peekRows(): Promise<RowsMessage | undefined> {
    if (this.#peeked !== undefined) return this.#peeked;
    const message = await drive(this.#stream.next("rows"), this.#pacer);
    if (message === undefined) return undefined;
    if (this.#namesColumns && message.columns === undefined && message.device !== this.#device) {
      throw new RingtideError("FRAME_MALFORMED", `group ${this.group} responded to a query without naming its columns`);
    }
    this.#device = message.device;
    this.#peeked = message;
    return message;
  }

  async nextDevices(): Promise<DevicesMessage | undefined> {
    const message = await drive(this.#stream.next("devices"), this.#pacer);
    if (message === undefined) return undefined;
    if (this.#namesColumns && message.parts.some(({ columns }) => columns === undefined))
      throw new RingtideError("FRAME_MALFORMED", `group ${this.group} responded to a query without naming its columns`);
    return message;
  }

  nextSets(): Steps<SetsMessage | undefined> {
    return this.#stream.next("sets");
  }

  async *batches(): AsyncGenerator<ColumnBatch> {
    for (;;) {
      const rows = await this.nextRows();
      if (rows === undefined) return;
      yield rows.batch;
    }
  }

  discard(): void {
    this.#stream.discard();
  }

  close(): Promise<void> {
    return this.#stream.close();
  }
}

/** Replicas report on meters, and on the integers that they round when they merge series. */
function mayHaveFindings({ held, operation }: FragmentRequest): boolean {
  const mergesSeries = operation.kind === "sets" || (operation.kind === "aggregate" && operation.levels !== undefined);
  return held !== undefined || mergesSeries;
}
