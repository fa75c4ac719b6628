import type { Changes, Position } from "@ringtide/cluster";
import { asRingtideError, Deadline, Pacer, type PathPattern, splitPath, supports } from "@ringtide/common";
import type { TimeRange } from "@ringtide/query";
import type { Pattern } from "../into/paths.ts";
import { PatternIndex } from "../into/pattern-index.ts";
import type { SessionServiceOptions } from "../options.ts";
import { patternsOfDevices } from "./horizons.ts";
import type { ChangeKind } from "./pending-changes.ts";

/** Takes times at which the rows of a device may have changed. Without a device, those of any device may have. */
export type Collect = (device: string | undefined, range: TimeRange, how: ChangeKind) => void;

export interface PollReader {
  readonly reads: readonly Pattern[];
  /** Called once a poll has its answer. The result gets the changes that the reader has not had yet, and possibly others. */
  collector(): Collect;
  /** Called after all changes before `position` were collected. */
  onPosition(position: Position): void;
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
        const reached = await this.#read(position, subscribers);
        // A new reader must not begin before its creation, but any position of this poll is later.
        shared ??= reached;
        for (const subscriber of subscribers) {
          subscriber.position = shared;
          if (!subscriber.signal.aborted) subscriber.reader.onPosition(shared);
        }
      } catch (error) {
        if (this.#stopped.aborted) return;
        const { code, message: reason } = asRingtideError(error);
        this.#options.logger.warn("failed to read the changes for continuous queries; retrying", { code, reason });
        // The other requests would wait for the same group.
        if (asRingtideError(error).spec.retryable) return;
      }
  }

  /** Passes the changes since a position to their readers, and returns the position after them. */
  async #read(position: Position | undefined, subscribers: readonly Subscriber[]): Promise<Position> {
    const { cluster, clock, queryTimeoutMs } = this.#options;
    const how = { deadline: new Deadline(clock, queryTimeoutMs), signal: this.#stopped };
    if (position === undefined) return await cluster.changes.now(how);
    const patterns: readonly PathPattern[] = patternsOfDevices(subscribers.flatMap(({ reader }) => reader.reads));
    const answer = await cluster.changes.since({ position, patterns }, how);
    const index = new PatternIndex<Collect>();
    const all = subscribers.map(({ reader }) => {
      const collect = reader.collector();
      for (const nodes of reader.reads) index.add(nodes.with(-1, "*"), collect);
      return collect;
    });
    const pacer = new Pacer(clock);
    for (const [device, ranges, kind] of changesIn(answer)) {
      if (pacer.isDue) await pacer.pace();
      for (const collect of device === undefined ? all : index.overlapping([[...splitPath(device), "*"]]))
        for (const range of ranges) collect(device, range, kind);
    }
    return answer.position;
  }
}

function* changesIn(answer: Changes): Generator<readonly [string | undefined, readonly TimeRange[], ChangeKind]> {
  for (const { device, spans } of answer.devices) yield [device, spans, "written"];
  for (const gap of answer.gaps)
    yield [gap.device, [gap], gap.cause === "expired" || gap.cause === "trimmed" ? "removed" : "unknown"];
  // People trim and drop old rows because they keep the results.
  for (const deletion of answer.deletions.filter(({ kind }) => kind === "delete"))
    for (const { path } of deletion.devices) yield [path, [deletion], "removed"];
}
