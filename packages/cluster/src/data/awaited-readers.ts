import { type Clock, type Deadline, isPrefixPath, PathPattern, ttlTopOf } from "@ringtide/common";
import type { Expired, ReplicaStorage, SlotRun } from "@ringtide/engine";
import { type ChangeReader, logPositionIn } from "../base/position.ts";
import type { LeaderLog } from "./log-watch.ts";

export interface AwaitedReadersParts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly storage: () => ReplicaStorage;
  readonly readers: () => readonly ChangeReader[];
  readonly slots: () => readonly SlotRun[];
}

/** The rows that expiry would remove before a reader has seen them, from its creation until `close`. */
export interface UnreadRows {
  /** True if the device's rows up to this time must stay. */
  mustStay(device: string, to: bigint): boolean;
  /** Returns a log index after which these devices have received no row up to this time, or Infinity. */
  versionOf(devices: readonly string[], to: bigint): number;
  close(): void;
}

interface Wait {
  /** What the reader still needs. The wait starts again when it changes. */
  readonly need: number | bigint;
  readonly sinceMs: number;
}

/** It counts this node's uptime, so that a clock that jumps does not end a wait. */
const MAX_WAIT_MS = 7 * 86_400_000;
/** Compactions are planned five times per second, and a cluster may have a thousand readers. */
const INDEXES_MS = 1000;

const ALL_SERIES = [new PathPattern("root.**")];
const NEVER = new AbortController().signal;

export const NO_UNREAD_ROWS: UnreadRows = {
  mustStay: () => false,
  versionOf: () => Number.POSITIVE_INFINITY,
  close: () => {},
};

/** Tells the leader of a data group which rows the readers of its changes still need. */
export class AwaitedReaders {
  readonly #parts: AwaitedReadersParts;
  /** By the name of the reader. */
  readonly #forChanges = new Map<string, Wait>();
  readonly #forWindows = new Map<string, Wait>();
  #indexes: { readonly list: readonly number[]; readonly untilMs: number } | undefined;

  constructor(parts: AwaitedReadersParts) {
    this.#parts = parts;
  }

  /** The saved positions, which compactions avoid crossing. All rows of such a compaction would count as changes. */
  indexes(): readonly number[] {
    const nowMs = this.#parts.clock.monotonicMs();
    if (this.#indexes === undefined || nowMs >= this.#indexes.untilMs) {
      const list = Array.from(new Set(this.#awaited().map(({ index }) => index)));
      this.#indexes = { list, untilMs: nowMs + INDEXES_MS };
    }
    return this.#indexes.list;
  }

  /** Leaves out the readers that have been behind for too long without moving. */
  #awaited(): readonly { readonly reader: ChangeReader; readonly index: number }[] {
    const { readers, storage, slots } = this.#parts;
    const all = readers();
    forgetOthers(this.#forChanges, all);
    const { changes, appliedIndex } = storage();
    return all.flatMap((reader) => {
      if (reader.position === undefined) return [];
      const index = changes.indexOf(logPositionIn(reader.position, slots()));
      const isAwaited = index >= appliedIndex || this.#mayWait(this.#forChanges, reader.name, index);
      return isAwaited ? { reader, index } : [];
    });
  }

  /** Lowers the cutoffs to the oldest time from which a reader has windows to compute. */
  limit(expired: readonly Expired[]): readonly Expired[] {
    const readers = this.#parts.readers();
    forgetOthers(this.#forWindows, readers);
    return expired.map(({ path, from: cutoff }) => {
      const top = ttlTopOf(path);
      let from = cutoff;
      for (const reader of readers) {
        const { name, needsFrom = cutoff } = reader;
        if (needsFrom < from && overlaps(reader, top) && this.#mayWait(this.#forWindows, name, needsFrom))
          from = needsFrom;
      }
      return { path, from };
    });
  }

  /** Finds the unread rows up to a time, including those that enter the log later. */
  async unreadRows(maxTime: bigint, log: LeaderLog, deadline: Deadline): Promise<UnreadRows> {
    const awaited = this.#awaited();
    if (awaited.length === 0) return NO_UNREAD_ROWS;
    const after = Math.min(...awaited.map(({ index }) => index));
    const firstTimes = new Map<string, bigint>();
    const note = (device: string, from: bigint): void => {
      if (from <= (firstTimes.get(device) ?? maxTime)) firstTimes.set(device, from);
    };
    const close = log.watch((spans) => {
      for (const { device, from } of spans) note(device, from);
    });
    try {
      await log.drain(deadline);
      const { changes, appliedIndex } = this.#parts.storage();
      const request = { after, upTo: appliedIndex, patterns: ALL_SERIES, maxTime, signal: NEVER };
      for await (const { device, spans } of changes.spans(request)) for (const { from } of spans) note(device, from);
    } catch (error) {
      close();
      throw error;
    }
    const hasUnread = (device: string, to: bigint): boolean => (firstTimes.get(device) ?? to + 1n) <= to;
    return {
      mustStay: (device, to) => hasUnread(device, to) && awaited.some(({ reader }) => overlaps(reader, device)),
      versionOf: (devices, to) => (devices.some((device) => hasUnread(device, to)) ? Number.POSITIVE_INFINITY : after),
      close,
    };
  }

  #mayWait(waits: Map<string, Wait>, name: string, need: Wait["need"]): boolean {
    const nowMs = this.#parts.clock.monotonicMs();
    const known = waits.get(name);
    if (known?.need === need) return nowMs - known.sinceMs < MAX_WAIT_MS;
    waits.set(name, { need, sinceMs: nowMs });
    return true;
  }
}

function overlaps({ prefixes }: ChangeReader, path: string): boolean {
  return prefixes.some((prefix) => isPrefixPath(prefix, path) || isPrefixPath(path, prefix));
}

function forgetOthers(waits: Map<string, Wait>, readers: readonly ChangeReader[]): void {
  if (waits.size === 0) return;
  const names = new Set(readers.map(({ name }) => name));
  for (const name of waits.keys()) if (!names.has(name)) waits.delete(name);
}
