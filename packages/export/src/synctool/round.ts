import { groupName, hasCode, RingtideError, randomId } from "@ringtide/common";
import { isSamePosition } from "@ringtide/engine";
import type { ChangeFeedPosition, CopyNext, ExportGroup, ExportTask } from "@ringtide/proto";
import { Batch } from "./batch.ts";
import { CollectorCalls, SourceError } from "./collector-calls.ts";
import type { SyncToolPorts, SyncToolSettings } from "./ports.ts";
import type { Subtask } from "./subtask.ts";
import { FeedBroken, type Tables, type Versions } from "./tables.ts";

export interface RoundParts {
  readonly ports: SyncToolPorts;
  readonly settings: SyncToolSettings;
  readonly token: string;
  readonly task: ExportTask;
  readonly tables: Tables;
  readonly signal: AbortSignal;
  /** Runs commits one at a time, because they need a lot of memory. */
  readonly inTurn: <T>(work: () => Promise<T>) => Promise<T>;
}

/** The note that a group stores for a task. The nonce makes each one different, so that it goes through the log. */
interface Note {
  readonly tables?: Versions;
  readonly nonce: number;
}

/** A group stores at most 64 KiB. */
const MAX_NOTE_LENGTH = 20_000;

/**
 * One round: exports the new changes of some groups to a task's tables. It writes files, then commits, and confirms the
 * range to the group only with the next request. Confirming immediately would flush a second file per round.
 */
export class Round {
  readonly #parts: RoundParts;
  readonly #batch: Batch;
  readonly #nextMs: number;

  constructor(parts: RoundParts) {
    this.#parts = parts;
    this.#batch = new Batch(parts.tables, parts.task.feed);
    // All groups become due at the same times, even after errors, so that they share commits.
    const { commitIntervalMs } = parts.settings;
    this.#nextMs = (Math.floor(parts.ports.clock.monotonicMs() / commitIntervalMs) + 1) * commitIntervalMs;
  }

  /** Skips groups that cannot be read. Throws errors that concern the tables. */
  async run(subtasks: readonly Subtask[]): Promise<void> {
    // Use one version of the plan, in which no two groups share a slot. It may change during the round.
    const planned = subtasks.map((subtask) => ({ subtask, group: subtask.group }));
    try {
      for (const { subtask, group } of planned) {
        this.#parts.signal.throwIfAborted();
        await this.#tryGroup(subtask, group);
      }
      await this.#commit();
    } finally {
      await this.#batch.clear();
    }
  }

  #commit(): Promise<void> {
    const { inTurn, signal } = this.#parts;
    return inTurn(async () => {
      signal.throwIfAborted();
      await this.#batch.commit();
    });
  }

  async #tryGroup(subtask: Subtask, group: ExportGroup): Promise<void> {
    const { ports, token, task } = this.#parts;
    const collector = subtask.chooseCollector();
    if (collector === undefined) {
      subtask.reassign("no collector is running on a node with a replica: start one with start-data-collector.sh");
      return;
    }
    const call = { token, task: task.id, feed: task.feed, node: collector.node, group: group.group };
    const calls = new CollectorCalls(ports, collector.endpoint, call);
    try {
      await this.#takeGroup(subtask, group, calls);
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      // Another SyncTool has advanced the feed, or the group was rolled back. The tables will show which.
      if (hasCode(error, "BORDER_UNKNOWN")) subtask.finished = undefined;
      subtask.reassign(`${collector.endpoint}: ${error.message}`);
    } finally {
      calls.close();
    }
  }

  async #takeGroup(subtask: Subtask, group: ExportGroup, calls: CollectorCalls): Promise<void> {
    const { ports, settings, task, tables } = this.#parts;
    const isFull = task.mode === "FULL";
    // If the task resumes a deleted one, its first range may have ended days ago. A single task is resumed later, so
    // it must confirm its first range.
    const isOnce = isFull && task.start !== "exact" && settings.single === undefined;
    const state = isFull ? "SUCCESS" : "RUNNING";
    const { finished } = subtask;
    const askedMs = ports.clock.monotonicMs();
    const news = finished && { finished: finished.feedPosition, note: finished.note };
    // A deposed leader may wrongly report that there are no changes. Committing a note proves that it still leads.
    const next = await this.#next(calls, group, news ?? {}, isFull && news === undefined);
    subtask.finished = undefined;
    const { end } = next;
    if (end === undefined) {
      subtask.succeeded(askedMs, this.#nextMs, state);
      return;
    }
    await this.#takeRange(subtask, group, calls, { end, isFirst: next.done === undefined });
    const isFresh =
      isOnce || (finished === undefined ? subtask.hasCaughtUp : isSamePosition(finished.feedPosition, next.done));
    this.#batch.afterCommit(() => {
      const note = this.#noteOf({ ...versionsIn(next.note), ...tables.versions(group.slots) });
      if (!isOnce) subtask.finished = { feedPosition: end, note };
      subtask.succeeded(isFresh ? askedMs : undefined, this.#nextMs, isFresh ? state : "RUNNING");
    });
  }

  /**
   * Requests the next range, and checks that it continues from the tables' position. With `mustCommit`, it always
   * commits a note, which keeps the table versions of the stored one.
   */
  async #next(
    calls: CollectorCalls,
    group: ExportGroup,
    news: Parameters<CollectorCalls["next"]>[0],
    mustCommit: boolean,
  ) {
    const { tables } = this.#parts;
    let next = requireAnswer(await calls.next(news), group);
    await tables.requireKept(versionsIn(next.note));
    if (!mustCommit && tables.follow(group.slots, next)) return next;
    next = requireAnswer(await calls.next({ note: this.#noteOf(versionsIn(next.note)) }), group);
    if (tables.follow(group.slots, next)) return next;
    throw new FeedBroken(
      `${groupName(group.group)} was rolled back, and does not know the feed position of its tables`,
      false,
    );
  }

  async #takeRange(
    subtask: Subtask,
    { group, slots, epoch }: ExportGroup,
    calls: CollectorCalls,
    range: { readonly end: ChangeFeedPosition; readonly isFirst: boolean },
  ): Promise<void> {
    const { tables, settings, signal } = this.#parts;
    const batch = this.#batch;
    const earlier = range.isFirst ? tables.earlier(slots) : [];
    for (let fromSlot = 0, isLast = false; !isLast; ) {
      const maxBytes = settings.commitBytes - batch.sizeBytes;
      const entries = calls.slotBatch(
        { ...range, earlier, epoch, fromSlot, maxBytes, has: tables.having(slots, range.end) },
        signal,
      );
      const slotBatch = await batch.take(entries, { group, slots, fromSlot, feedPosition: range.end });
      subtask.runs();
      subtask.underWay = { doneBytes: slotBatch.doneBytes, totalBytes: slotBatch.totalBytes };
      batch.afterCommit(() => subtask.advanced(tables.rowsOf(group)));
      [fromSlot, isLast] = [slotBatch.untilSlot, slotBatch.isLast];
      if (!isLast || batch.sizeBytes >= settings.commitBytes) await this.#commit();
    }
  }

  #noteOf(tables: Versions): string {
    const nonce = randomId(this.#parts.ports.random);
    const text = JSON.stringify({ tables, nonce } satisfies Note);
    // If the note is too long, track only some of the tables.
    const half = () => Object.fromEntries(Object.entries(tables).filter((_, i) => i % 2 === 1));
    return text.length <= MAX_NOTE_LENGTH ? text : this.#noteOf(half());
  }
}

function versionsIn(note: string): Versions {
  return note === "" ? {} : ((JSON.parse(note) as Note).tables ?? {});
}

function requireAnswer(next: CopyNext, { group, epoch }: ExportGroup): CopyNext {
  const trouble = (code: "NOT_LEADER" | "SOURCE_SPLIT", what: string) =>
    new SourceError(new RingtideError(code, `${groupName(group)} ${what}`));
  if (next.state === "elsewhere" || (next.state === "range" && next.end === undefined))
    throw trouble("NOT_LEADER", "is being read through another node, or has moved");
  if (next.epoch !== epoch) throw trouble("SOURCE_SPLIT", "has split");
  return next;
}
