import { type Deadline, EARLIEST_CLOCK_MS, type Precision, supports, ticksOf } from "@ringtide/common";
import {
  type CheckedWrite,
  type Command,
  decodeCommand,
  isDeletion,
  isImport,
  later,
  type Removal,
  type ReplicaStorage,
  withRemoval,
} from "@ringtide/engine";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { LeaderLog } from "./log-watch.ts";
import { readBeforeWrite } from "./row-spans.ts";

export interface RemovalsParts {
  readonly storage: () => ReplicaStorage;
  readonly metaState: { readonly clusterVersion: number };
  readonly time: Pick<ClusterTime, "nowTicks">;
  readonly precision: Precision;
  /** See `SyncedWrites.visibleFrom`. */
  readonly visibleFrom: () => (device: string) => bigint;
}

/**
 * People who delete a month of rows keep its results, also if they go by another order, or a stray row precedes it. This
 * is the shortest month, less a margin for bounds that leave out its ends.
 */
const LONG_DELETION_MS = 25 * 86_400_000;

/** Adds the `Removal` to the commands that remove rows, on the leader of a data group. It raises the horizons. */
export class Removals {
  readonly #parts: RemovalsParts;

  constructor(parts: RemovalsParts) {
    this.#parts = parts;
  }

  /** This node's meta state may lag behind that of an earlier leader. */
  get #isOn(): boolean {
    const { metaState, storage } = this.#parts;
    return supports(metaState, "changesSince") || storage().changes.hasBegun;
  }

  /** Returns the write's command if it must go through `propose`. */
  commandOf(payload: Uint8Array, { spans }: CheckedWrite): Command | undefined {
    if (spans.length > 0 || !(isDeletion(payload) || isImport(payload)) || !this.#isOn) return undefined;
    const { command } = decodeCommand(payload);
    if (command.kind === "import") return command.items.some(({ kind }) => kind === "deletion") ? command : undefined;
    const removesNoTrim =
      command.kind === "deleteData" && (command.times?.kind === "rows" || command.patterns.length === 0);
    return removesNoTrim ? undefined : command;
  }

  /** Rows from a clock that was not set precede all others, and must not make a trim of the real ones a deletion. */
  #countedFrom(command: Command): (device: string) => bigint {
    const visibleFrom = this.#parts.visibleFrom();
    const earliest = ticksOf(EARLIEST_CLOCK_MS, this.#parts.precision);
    if (command.kind !== "deleteData" || command.from <= earliest) return visibleFrom;
    return (device) => later(visibleFrom(device), earliest);
  }

  /**
   * Examines a command, and then calls `append` with a log that adds the result to the entry. That entry may leave out
   * some of the command's devices. `limit` returns a version that none of their removed rows exceeds, if it knows one.
   */
  async propose<T>(
    command: Command,
    log: LeaderLog,
    deadline: Deadline,
    append: (log: LeaderLog) => Promise<T>,
    limit: () => number = () => Number.POSITIVE_INFINITY,
  ): Promise<T> {
    if (!this.#isOn) return append(log);
    const { time, precision } = this.#parts;
    const storage = this.#parts.storage();
    const search = storage.changes.searchRemoval({
      command,
      visibleFrom: this.#countedFrom(command),
      now: time.nowTicks(),
      longTicks: ticksOf(LONG_DELETION_MS, precision),
    });
    const stopWatching = log.watch((spans) => {
      for (const span of spans) search.noteWritten(span);
    });
    const completed = (payload: Uint8Array, removal: Removal | undefined): Uint8Array => {
      stopWatching();
      if (removal === undefined) return payload;
      return withRemoval(payload, { ...removal, version: Math.min(removal.version, limit()) });
    };
    try {
      await log.drain(deadline);
      await search.match();
      await readBeforeWrite(storage, deadline, (signal) => search.findEarlierPoints(signal));
      await search.findVersions();
      return await append({
        ...log,
        append: (payload, effects, until) => log.append(completed(payload, search.result()), effects, until),
      });
    } finally {
      stopWatching();
    }
  }
}
