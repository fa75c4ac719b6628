import { type Clock, Pacer, type PathPattern, RingtideError, type SlotStrategy, slotOf } from "@ringtide/common";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type {
  ChangedDeletion,
  ChangedDevice,
  ChangeTracker,
  Gap,
  Horizon,
  LogPosition,
  RemovalRequest,
  RemovalSearch,
  ScanOutput,
  ScanRequest,
  SetHorizonsCommand,
  SlotRun,
  SpansRequest,
} from "../api.ts";
import { decodeKeptDeletions } from "../feeds/kept-deletions.ts";
import type { DataFile } from "../files/data-file.ts";
import type { Captured } from "../memory/state.ts";
import type { ReadLimits } from "../reading/eras.ts";
import { scan } from "../reading/scan.ts";
import { ALL_TIMES } from "../reads.ts";
import type { ReadableReplica } from "../scanning/device-queue.ts";
import { ownsSlot } from "../store/records.ts";
import type { Store } from "../store/store.ts";
import { firstPoints } from "./first-points.ts";
import { findGaps, findHorizons } from "./gaps.ts";
import { ReplicaRemovalSearch } from "./removal-search.ts";
import { SeriesPatterns } from "./series-patterns.ts";
import { spansOfMarks, spansOfSources } from "./spans.ts";

interface ChangesParts {
  readonly replica: ReadableReplica;
  readonly store: Store;
  /** The flushes whose checkpoints are not written yet. */
  readonly pending: () => readonly Captured[];
  readonly appliedIndex: () => number;
  /** See `EngineReader.hold`. */
  readonly hold: () => () => void;
  readonly slots: readonly SlotRun[] | undefined;
  readonly slotStrategy: SlotStrategy;
  readonly joinTicks: number;
  readonly limits: ReadLimits;
  readonly clock: Clock;
}

/** One `setHorizons` command names at most this many devices. */
const HORIZONS_A_COMMAND = 4096;

/** Answers for the changes of one replica. `ChangeTracker` documents each call. */
export class Changes implements ChangeTracker {
  readonly #parts: ChangesParts;

  constructor(parts: ChangesParts) {
    this.#parts = parts;
  }

  get history(): number {
    return this.#parts.replica.state.history.record.name;
  }

  get hasBegun(): boolean {
    return this.#parts.replica.state.history.hasBegun;
  }

  now(): LogPosition {
    const index = this.#parts.appliedIndex();
    this.#parts.replica.state.marks.seal(index);
    return { index, history: this.history };
  }

  indexOf(position: LogPosition): number {
    return this.#parts.replica.state.history.indexOf(position);
  }

  keepMarks(bytes: number): void {
    this.#parts.replica.state.marks.keep(bytes, this.#parts.appliedIndex());
  }

  fork(): void {
    this.#parts.replica.state.history.fork(this.#parts.appliedIndex());
  }

  async *spans(request: SpansRequest): AsyncGenerator<ChangedDevice & { readonly id: number }> {
    const { replica, hold, joinTicks, clock } = this.#parts;
    if (request.after >= request.upTo) return;
    const tools = { joinTicks, pacer: new Pacer(clock) };
    const marks = replica.state.marks.between(request.after, request.upTo, request.maxTime ?? MAX_TIME);
    if (marks !== undefined) return yield* spansOfMarks(replica, marks, request, tools);
    const release = hold();
    try {
      yield* spansOfSources(replica, request, tools);
    } finally {
      release();
    }
  }

  async *deletions(after: number, upTo: number, wanted: readonly PathPattern[]): AsyncGenerator<ChangedDeletion> {
    const { replica, slots, slotStrategy, clock } = this.#parts;
    const patterns = new SeriesPatterns(wanted);
    const pacer = new Pacer(clock);
    for (const index of replica.state.feeds.keptBetween(after, upTo)) {
      const encoded = await this.#keptAt(index);
      for (const kept of encoded === undefined ? [] : decodeKeptDeletions(index, encoded)) {
        if (kept.role === "visible") continue;
        const devices: ChangedDeletion["devices"][number][] = [];
        for (const { path, measurements: all } of kept.devices) {
          if (pacer.isDue) await pacer.pace();
          const measurements = patterns.among(path, all);
          // All parts of a split inherit the retained deletions.
          if (measurements.length > 0 && (slots === undefined || ownsSlot(slots, slotOf(path, slotStrategy))))
            devices.push({ path, measurements });
        }
        const kind = kept.dropsSeries ? "drop" : kept.isTrim ? "trim" : "delete";
        if (devices.length > 0) yield { index, kind, from: kept.from, to: kept.to, devices };
      }
    }
  }

  /** Undefined if the deletions have been dropped meanwhile, which leaves a gap. */
  async #keptAt(index: number): Promise<Uint8Array | undefined> {
    const { replica, pending, store } = this.#parts;
    const { feeds, history } = replica.state;
    const flushing = pending().flatMap((captured) => captured.feeds.kept.find((one) => one.index === index) ?? []);
    const encoded = feeds.unflushed(index) ?? flushing[0]?.encoded ?? (await store.keptDeletions(index));
    if (encoded === undefined && index > history.record.lostDeletion)
      throw new RingtideError("NO_LEADER", "the replica was replaced while its deletions were read");
    return encoded;
  }

  gaps(since: LogPosition, patterns: readonly PathPattern[]): Promise<readonly Gap[]> {
    const { replica, clock } = this.#parts;
    return findGaps(replica.state, since, new SeriesPatterns(patterns), new Pacer(clock));
  }

  horizons(patterns: readonly PathPattern[], after = MIN_TIME): Promise<readonly Horizon[]> {
    const { replica, clock } = this.#parts;
    return findHorizons(replica.state, new SeriesPatterns(patterns), after, new Pacer(clock));
  }

  scanAfter(index: number, request: ScanRequest): AsyncGenerator<ScanOutput> {
    const { replica, limits, clock } = this.#parts;
    let all: readonly DataFile[] | undefined;
    let newer: readonly DataFile[] = [];
    // A scan takes another array for a change of the files, and captures its devices again.
    const files = (): readonly DataFile[] => {
      if (all !== replica.files()) newer = replica.files().filter(({ record }) => record.order > index);
      all = replica.files();
      return newer;
    };
    return scan({ ...replica, files }, request, limits, new Pacer(clock));
  }

  readonly #scan = (request: ScanRequest): AsyncGenerator<ScanOutput> => {
    const { replica, limits, clock } = this.#parts;
    return scan(replica, request, limits, new Pacer(clock));
  };

  searchRemoval(request: RemovalRequest): RemovalSearch {
    const { replica, clock } = this.#parts;
    return new ReplicaRemovalSearch({ replica, scan: this.#scan, pacer: new Pacer(clock) }, request);
  }

  async *firstHorizons(now: bigint, signal: AbortSignal): AsyncGenerator<SetHorizonsCommand> {
    const devices = Array.from(this.#parts.replica.state.schema.devices());
    for (let at = 0; at < devices.length; at += HORIZONS_A_COMMAND) {
      const matched = devices.slice(at, at + HORIZONS_A_COMMAND).map((device) => ({ device, ids: device.seriesIds }));
      const release = this.#parts.hold();
      const times = await firstPoints(this.#scan, matched, { ...ALL_TIMES, to: now }, signal).finally(release);
      const horizons = matched.map(({ device }, i) => ({ deviceId: device.id, time: times[i] ?? now }));
      yield { kind: "setHorizons", horizons };
    }
  }
}
