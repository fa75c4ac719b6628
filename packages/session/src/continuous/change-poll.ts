import type { Position } from "@ringtide/cluster";
import { asRingtideError, Deadline, type PathPattern, splitPath, supports } from "@ringtide/common";
import type { TimeRange } from "@ringtide/query";
import type { Pattern } from "../into/paths.ts";
import { PatternIndex } from "../into/pattern-index.ts";
import type { SessionServiceOptions } from "../options.ts";
import { patternsOfDevices } from "./horizons.ts";

/** Times at which the rows of a device may have changed. Without a device, those of any device may have. */
export interface Change extends TimeRange {
  readonly device: string | undefined;
  /** False if rows were only written. */
  readonly mayRemove: boolean;
}

export interface PollReader {
  readonly reads: readonly Pattern[];
  /** Called after each poll with the changes before `position` that the reader has not had yet, and possibly others. */
  onChanges(changes: readonly Change[], position: Position): void;
}

interface Subscriber {
  readonly reader: PollReader;
  readonly signal: AbortSignal;
  position: Position | undefined;
}

const POLL_EVERY_MS = 10_000;

/** Asks the data groups for the changes of all continuous queries on this node, usually with a single request. */
export class ChangePoll {
  readonly #options: SessionServiceOptions;
  readonly #stopped: AbortSignal;
  readonly #subscribers = new Set<Subscriber>();
  #running: Promise<void> | undefined;
  #beganMs = Number.NEGATIVE_INFINITY;
  /** The cluster time at which the last poll began. */
  #beganAt: bigint | undefined;

  constructor(options: SessionServiceOptions, stopped: AbortSignal) {
    this.#options = options;
    this.#stopped = stopped;
  }

  /** Adds a reader until `signal` aborts. Without a position, it begins at that of the next poll. */
  add(reader: PollReader, position: Position | undefined, signal: AbortSignal): void {
    const subscriber = { reader, position, signal };
    this.#subscribers.add(subscriber);
    this.#beganAt = undefined;
    signal.addEventListener("abort", () => this.#subscribers.delete(subscriber), { once: true });
  }

  tick(): void {
    if (this.#running === undefined && this.#options.clock.monotonicMs() >= this.#beganMs + POLL_EVERY_MS)
      void this.#start();
  }

  /** Resolves after a poll that began at or after a cluster time, so runs with the same time share one. Never rejects. */
  async pollSince(time: bigint): Promise<void> {
    const isRecent = (): boolean => {
      const beganAt = this.#beganAt;
      return beganAt !== undefined && beganAt >= time && beganAt <= this.#options.cluster.time.nowTicks();
    };
    if (!isRecent()) await this.#running;
    await (this.#running ?? (isRecent() ? undefined : this.#start()));
  }

  #start(): Promise<void> | undefined {
    const { cluster, clock } = this.#options;
    if (this.#subscribers.size === 0 || !supports(cluster.metaState, "repairedQueries")) return undefined;
    this.#beganMs = clock.monotonicMs();
    this.#beganAt = cluster.time.nowTicks();
    this.#running = this.#poll().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  /** All readers continue at the position of the first answer. Those that have seen more get some changes twice. */
  async #poll(): Promise<void> {
    let shared: Position | undefined;
    for (const [position, subscribers] of Map.groupBy(this.#subscribers, (one) => one.position))
      try {
        const answer = await this.#read(position, subscribers);
        // A new reader must not begin before its creation, but any position of this poll is later.
        shared ??= answer.position;
        for (const subscriber of subscribers) {
          subscriber.position = shared;
          if (!subscriber.signal.aborted) subscriber.reader.onChanges(answer.changes.get(subscriber) ?? [], shared);
        }
      } catch (error) {
        if (this.#stopped.aborted) return;
        const { code, message: reason } = asRingtideError(error);
        this.#options.logger.warn("failed to read the changes for continuous queries; retrying", { code, reason });
        // The other requests would wait for the same group.
        if (asRingtideError(error).spec.retryable) return;
      }
  }

  async #read(
    position: Position | undefined,
    subscribers: readonly Subscriber[],
  ): Promise<{ readonly position: Position; readonly changes: ReadonlyMap<Subscriber, readonly Change[]> }> {
    const { cluster, clock, queryTimeoutMs } = this.#options;
    const how = { deadline: new Deadline(clock, queryTimeoutMs), signal: this.#stopped };
    if (position === undefined) return { position: await cluster.changes.now(how), changes: new Map() };
    const index = new PatternIndex<Subscriber>();
    for (const subscriber of subscribers)
      for (const nodes of subscriber.reader.reads) index.add(nodes.with(-1, "*"), subscriber);
    const patterns: readonly PathPattern[] = patternsOfDevices(subscribers.flatMap(({ reader }) => reader.reads));
    const answer = await cluster.changes.since({ position, patterns }, how);
    const changes = new Map<Subscriber, Change[]>(subscribers.map((subscriber) => [subscriber, []]));
    const add = (device: string | undefined, ranges: readonly TimeRange[], mayRemove: boolean): void => {
      const readers = device === undefined ? subscribers : index.overlapping([[...splitPath(device), "*"]]);
      for (const reader of readers)
        for (const { from, to } of ranges) changes.get(reader)?.push({ device, from, to, mayRemove });
    };
    for (const { device, spans } of answer.devices) add(device, spans, false);
    for (const gap of answer.gaps) add(gap.device, [gap], true);
    // People trim and drop old rows because they keep the results.
    for (const deletion of answer.deletions.filter(({ kind }) => kind === "delete"))
      for (const { path } of deletion.devices) add(path, [deletion], true);
    return { position: answer.position, changes };
  }
}
