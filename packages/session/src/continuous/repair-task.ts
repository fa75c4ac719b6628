import { hasCode, type RingtideError } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { roughTicks } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { isErrorOfTarget } from "../into/skipped-targets.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { Assignment } from "./assignment.ts";
import type { RunResults } from "./comparison.ts";
import { type Definition, windowTicksOf, writtenRangeOf } from "./definition.ts";
import { firstUnexpiredTime, isMovedHorizon, readHorizons } from "./horizons.ts";
import { afterNextPoints, marginAfter, marginBefore } from "./neighbors.ts";
import { type ChangedRange, hullOf } from "./pending-changes.ts";
import { AFTER_LOSS, AFTER_SKIP, type Protection, protectionOfRefresh } from "./protection.ts";
import { FINAL, repairSlice, type Slice, seriesOfUnits } from "./repair-slice.ts";
import { firstRunWith, type PastRuns, RepeatedRuns, withWholeRuns } from "./repeated-runs.ts";
import { type QueryParts, readAsCreator } from "./run.ts";
import type { RunRange } from "./schedule.ts";
import { SetMembers } from "./set-horizons.ts";
import { readOutermostTime } from "./source-reads.ts";
import { divisionOfTranslated } from "./translated-run.ts";
import { listUnits, type Unit } from "./units.ts";

export interface TaskOrder {
  /** `missed` windows may have no results yet. A `refresh` may begin before the query's first window. */
  readonly kind: "changes" | "missed" | "refresh" | "skipped";
  readonly changed: ChangedRange;
  /** Called for results that may remain wrong. */
  readonly report: (range: RunRange, reason: string) => void;
  /** Called for windows in which some targets could not be written. */
  readonly onSkipped: (range: RunRange) => void;
}

/** The key `undefined` stands for a query that has no units. */
type UnitHorizons = ReadonlyMap<Unit | undefined, bigint | undefined>;

const SKIPPED_AND_FINAL = "some targets were skipped, and the source rows have expired or were deleted since";

/** The limits of a slice. They shrink if one is too large for a query. */
const MAX_DEVICES = 1000;
const FIRST_WINDOWS = 256n;
const MAX_WINDOWS = 8192n;
/** After a slice with fewer points, the next one is longer. */
const FEW_POINTS = 20_000;
const GROWTH = 4n;
/** How many windows the search for a margin reads first. */
const MARGIN_WINDOWS = 4n;

/** Recomputes the windows that some changes reach, one slice at a time. Its ranges contain the ends of those windows. */
export class RepairTask {
  /** All windows that end before this time are done. */
  start: bigint;
  readonly order: TaskOrder;
  readonly #options: SessionServiceOptions;
  readonly #parts: QueryParts;
  readonly #assignment: Assignment;
  #isPrepared = false;
  #end: bigint;
  #changedFrom: bigint;
  /** Where the change begins, before `start` is extended to whole runs. */
  #reachedFrom: bigint;
  /** Undefined if the query cannot be divided. */
  #units: readonly Unit[] | undefined;
  /** Set if the units are tag sets. */
  #keys: readonly string[] | undefined;
  /** The tag sets of a slice share the latest of their horizons, so they must have the same final windows. */
  #finalUntil: ReadonlyMap<Unit, bigint> = new Map();
  /** The first unit that is not done for the current range, and the points that the others had. */
  #nextUnit = 0;
  #points = 0;
  /** The runs for the current range and units, if the results depend on them. */
  #repeated: RepeatedRuns | undefined;
  #maxDevices = MAX_DEVICES;
  #windows = FIRST_WINDOWS;
  #maxWindows = MAX_WINDOWS;

  constructor(options: SessionServiceOptions, parts: QueryParts, assignment: Assignment, order: TaskOrder) {
    this.#options = options;
    this.#parts = parts;
    this.#assignment = assignment;
    this.order = order;
    this.start = order.changed.start;
    this.#end = order.changed.end;
    this.#changedFrom = order.changed.start;
    this.#reachedFrom = order.changed.start;
  }

  /** Does the next slice, and returns true if that was the last one. After an error, it can be called again. */
  async step(definition: Definition): Promise<boolean> {
    if (!this.#isPrepared) await this.#prepare(definition);
    const slice = this.#nextSlice(definition);
    if (slice === undefined) return true;
    const windows = this.#repeated?.windows ?? slice.range;
    try {
      const results = await this.#repair(slice);
      if (this.#repeated?.advance(this.#pastRuns(definition), results) === true) return false;
    } catch (error) {
      if (isMovedHorizon(error)) return false;
      if (hasCode(error, "QUERY_TOO_LARGE", "QUERY_TIMEOUT") && this.#shrink(slice)) return false;
      if (!isErrorOfTarget(error) && !hasCode(error, "QUERY_TOO_LARGE")) throw error;
      // A run skips such targets too, as long as it can write others.
      const { code, message } = error as RingtideError;
      if (code !== "QUERY_TOO_LARGE") this.order.onSkipped(windows);
      if (code === "QUERY_TOO_LARGE" || this.order.kind !== "skipped")
        this.order.report(definition.grid.rowsOf(windows), `their repair failed with ${code}: ${message}`);
    }
    this.#repeated = undefined;
    this.#nextUnit += slice.units?.length ?? Number.POSITIVE_INFINITY;
    if (this.#nextUnit >= (this.#units?.length ?? 0)) await this.#advance(definition, windows.end);
    return this.#nextSlice(definition) === undefined;
  }

  async #prepare(definition: Definition): Promise<void> {
    const { grid, reads } = definition;
    const { kind, changed } = this.order;
    const division = definition.translated
      ? await divisionOfTranslated(this.#options, this.#parts, this.#assignment, definition)
      : definition.division;
    const read = readAsCreator(this.#options, this.#parts, this.#assignment, definition, undefined);
    this.#units = division && (await listUnits(read, reads, division, changed.devices));
    this.#keys = division === "device" ? undefined : division;
    const written = writtenRangeOf(definition, this.#assignment.next);
    const first = kind === "refresh" ? changed.start : written.start;
    const limits = { start: later(first, this.#unexpiredFrom(definition)), end: written.end };
    if (kind === "refresh" && first < limits.start)
      this.order.report(
        { start: first, end: grid.rowsOf(limits).start },
        "their source rows had expired before the query was created",
      );
    const isWidened = kind === "changes" && changed.how !== "unknown";
    const { start, end, changedFrom } = isWidened ? await this.#widen(definition, limits) : this.#asOrdered();
    const horizons = await this.#horizonsOfUnits(definition);
    const finalBefore = this.#reportFinal(definition, limits, horizons);
    this.start = later(start, limits.start);
    // A missed window gets its result from the rows that are left.
    if (kind !== "missed" && !definition.reach.repeatsRuns) this.start = later(this.start, finalBefore ?? this.start);
    this.#end = earlier(end, limits.end);
    if (kind !== "missed" && end < limits.end) this.#end = grid.lastTimeOfFirstFrom(grid.floor(end - 1n)) + 1n;
    this.#reachedFrom = this.start;
    if (definition.reach.repeatsRuns && (kind === "changes" || kind === "missed")) {
      const whole = withWholeRuns(this.#pastRuns(definition), { start: this.start, end: this.#end });
      this.start = later(whole.start, limits.start);
      if (kind === "changes") this.#end = whole.end;
    }
    // Final results always differ from what is left of their rows, so only a known change makes them suspect.
    this.#changedFrom =
      changed.how === "unknown" ? MAX_TIME : grid.rowsOf({ start: changedFrom, end: changedFrom }).start;
    if (this.#keys !== undefined) this.#orderByHorizon(definition, horizons);
    this.#isPrepared = true;
  }

  /** Horizons outside the range have the same effect, so they do not divide the sets. */
  #orderByHorizon({ grid, timing, translated }: Definition, horizons: UnitHorizons): void {
    const back = roughTicks(timing.startBefore, this.#options.precision) + (translated?.lookBackTicks ?? 0n);
    const first = this.start - back;
    const finalUntil = (unit: Unit) => grid.floor(earlier(later(horizons.get(unit) ?? first, first), this.#end) - 1n);
    const known = new Map(this.#units?.map((unit) => [unit, finalUntil(unit)]));
    this.#units = Array.from(known)
      .sort(([, a], [, b]) => Number(a - b))
      .map(([unit]) => unit);
    this.#finalUntil = known;
  }

  #unexpiredFrom(definition: Definition): bigint {
    return firstUnexpiredTime(this.#options, definition, this.#assignment.order.created);
  }

  #asOrdered(): RunRange & { readonly changedFrom: bigint } {
    const { start, end } = this.order.changed;
    return { start, end, changedFrom: start };
  }

  /** Extends the changed range to all results that depend on it. */
  async #widen(definition: Definition, limits: RunRange): Promise<RunRange & { readonly changedFrom: bigint }> {
    const { reach, reads, translated } = definition;
    const { changed } = this.order;
    const devices = changed.devices && changed.devices.size <= MAX_DEVICES ? [...changed.devices.keys()] : undefined;
    const read = readAsCreator(this.#options, this.#parts, this.#assignment, definition, devices);
    const counters = reads.flatMap((nodes) => reach.counters.map((name) => nodes.with(-1, name)));
    const ticks = MARGIN_WINDOWS * windowTicksOf(definition, this.#options.precision);
    const search = { read, counters, limits, ticks };
    const before = reach.isMeter ? await marginBefore(search, changed) : undefined;
    let end: bigint | undefined = changed.end + (translated?.lookBackTicks ?? 0n);
    if (reach.forward === "newest" || end >= limits.end) end = undefined;
    else if (reach.forward === "margin") end = await marginAfter(search, end);
    else if (reach.forward === "next point") end = await afterNextPoints(read, reads, end);
    return {
      start: before?.start ?? changed.start,
      end: end ?? limits.end,
      changedFrom: before?.stepStart ?? changed.start,
    };
  }

  async #horizonsOfUnits({ reads, division }: Definition): Promise<UnitHorizons> {
    const units = this.#units;
    const isFew = division === "device" && units !== undefined && units.length <= MAX_DEVICES;
    if (units?.length === 0) return new Map();
    const horizons = await readHorizons(
      this.#options,
      isFew ? seriesOfUnits(units) : reads,
      this.#assignment.over.signal,
    );
    if (units === undefined) return new Map([[undefined, horizons.highest]]);
    if (this.#keys !== undefined) return new SetMembers(this.#keys, units).horizonsOf(horizons);
    return new Map(units.map((unit) => [unit, horizons.of(unit.devices[0] as string)]));
  }

  /** Reports the changes in windows that start before their horizon. Returns the earliest horizon, if all have one. */
  #reportFinal({ grid, translated }: Definition, limits: RunRange, horizons: UnitHorizons): bigint | undefined {
    const { kind, changed, report } = this.order;
    const reason = kind === "skipped" ? SKIPPED_AND_FINAL : FINAL;
    let lowest: bigint | undefined = MAX_TIME;
    for (const unit of this.#units ?? [undefined]) {
      const horizon = horizons.get(unit);
      lowest = horizon === undefined || lowest === undefined ? undefined : earlier(lowest, horizon);
      const ofDevices = unit?.devices.flatMap((device) => changed.devices?.get(device) ?? []);
      const own = ofDevices?.reduce<RunRange | undefined>(hullOf, undefined) ?? changed;
      const range = { start: later(own.start, limits.start), end: earlier(own.end, limits.end) };
      const { start } = grid.rowsOf(range);
      if (changed.how !== "unknown" && horizon !== undefined && range.start < range.end && start < horizon)
        report({ start, end: grid.lastTimeOfFirstFrom(grid.floor(earlier(range.end, horizon) - 1n)) + 1n }, reason);
    }
    // Without units, a column may still have the horizon of its own device.
    return this.#units === undefined && translated === undefined ? undefined : lowest;
  }

  #nextSlice(definition: Definition): Slice | undefined {
    const { schedule, grid, reach } = definition;
    const { next = schedule.first } = this.#assignment;
    // The schedule goes back if the clocks were ahead.
    const end = earlier(this.#end, writtenRangeOf(definition, next).end);
    if (this.#units?.length === 0) return undefined;
    const slice = {
      assignment: this.#assignment,
      definition,
      units: this.#nextUnits(),
      keys: this.#keys,
      isMissed: this.order.kind === "missed",
      changedFrom: this.#changedFrom,
    };
    if (this.start >= end) return undefined;
    if (reach.repeatsRuns) {
      const runs = this.#pastRuns(definition);
      this.#repeated ??= new RepeatedRuns(runs, { start: this.start, end });
      const run = this.#repeated.current(runs, this.#unexpiredFrom(definition));
      return run && { ...slice, ...run };
    }
    const ticks = this.#windows * windowTicksOf(definition, this.#options.precision);
    const range = { start: this.start, end: earlier(this.start + ticks, end) };
    return { ...slice, border: next - 1n, range, written: range, removableFrom: grid.rowsOf(range).start };
  }

  #pastRuns(definition: Definition): PastRuns {
    const { schedule } = definition;
    const { kind, changed } = this.order;
    const { next = schedule.first } = this.#assignment;
    const all = { definition, first: MIN_TIME, firstChanged: MIN_TIME, next };
    switch (kind) {
      case "refresh":
        return all;
      case "changes":
        return { ...all, firstChanged: firstRunWith({ definition, first: schedule.first }, this.#reachedFrom) };
      case "missed":
        return { ...all, first: later(schedule.firstReading(changed.start), schedule.first) };
      case "skipped":
        return { ...all, first: schedule.first };
    }
  }

  /** Returns undefined for the whole query. */
  #nextUnits(): readonly Unit[] | undefined {
    const all = this.#units;
    if (all === undefined) return undefined;
    let end = this.#nextUnit;
    const finalUntil = (at: number) => this.#finalUntil.get(all[at] as Unit);
    const isAlike = (at: number) => at < all.length && finalUntil(at) === finalUntil(this.#nextUnit);
    for (let devices = 0; isAlike(end) && devices < this.#maxDevices; end++) devices += all[end]?.devices.length ?? 0;
    return all.slice(this.#nextUnit, end);
  }

  async #repair(slice: Slice): Promise<RunResults> {
    const { start, end } = slice.definition.grid.rowsOf(slice.written);
    if (start >= end) return { times: new Map(), leavesStored: true };
    const protection = await this.#protectionOf(slice);
    const outcome = await repairSlice(this.#options, this.#parts, slice, protection);
    const { points, warning, unrepaired, skipsTargets, results } = outcome;
    this.#points = Math.max(this.#points, points);
    if (warning !== undefined) this.#assignment.warn(warning);
    if (skipsTargets) this.order.onSkipped(slice.written);
    // The run has reported these targets, and the windows will be tried again.
    if (skipsTargets && this.order.kind === "skipped") return results;
    for (const [range, reason] of unrepaired) this.order.report(range, reason);
    return results;
  }

  async #protectionOf({ definition, range, units }: Slice): Promise<Protection | undefined> {
    if (this.order.changed.how === "unknown") return AFTER_LOSS;
    if (this.order.kind === "skipped") return AFTER_SKIP;
    if (this.order.kind !== "refresh") return undefined;
    const { grid, reads, reach, translated } = definition;
    const within = units?.flatMap(({ devices }) => devices);
    const read = readAsCreator(this.#options, this.#parts, this.#assignment, definition, within);
    const { hasUntrackedData } = this.#options.cluster.metaState;
    const trackedFrom = hasUntrackedData ? MAX_TIME : grid.rowsOf(writtenRangeOf(definition)).start;
    const rows = grid.rowsOf(range);
    const neededFrom = reach.repeatsRuns ? rows.start - (translated?.lookBackTicks ?? 0n) : MAX_TIME;
    return await protectionOfRefresh(read, reads, rows, trackedFrom, neededFrom);
  }

  /** Returns false if the slice cannot be smaller. */
  #shrink({ definition, range, units = [] }: Slice): boolean {
    const windows = (range.end - range.start) / windowTicksOf(definition, this.#options.precision);
    if (windows > 1n && !definition.reach.repeatsRuns) {
      this.#windows = later(windows / GROWTH, 1n);
      this.#maxWindows = this.#windows;
    } else if (units.length > 1) this.#maxDevices = Math.ceil(units.length / Number(GROWTH));
    else return false;
    this.#repeated = undefined;
    return true;
  }

  /** Continues after a range that all units have done. */
  async #advance(definition: Definition, after: bigint): Promise<void> {
    const { forward, repeatsRuns } = definition.reach;
    // The windows of other queries may have results without rows of their own. Repeating every run would take too long.
    const skips = this.#points === 0 && (forward === "none" || repeatsRuns) && after < this.#end;
    const start = skips ? later(after, await this.#nextPoint(definition, after)) : after;
    if (this.#points < FEW_POINTS) this.#windows = earlier(this.#windows * GROWTH, this.#maxWindows);
    this.start = start;
    this.#nextUnit = 0;
    this.#points = 0;
  }

  /** Returns the time of the first source row or stored result that windows from `time` on may have, or of its run. */
  async #nextPoint(definition: Definition, time: bigint): Promise<bigint> {
    const { grid, reads, writes, timing, translated, reach } = definition;
    const runTicks = roughTicks(timing.startBefore, this.#options.precision);
    const back = translated !== undefined || reach.repeatsRuns ? runTicks : 0n;
    const ahead = reach.repeatsRuns ? runTicks : 0n;
    const range = { start: grid.rowsOf({ start: time, end: time }).start - back, end: this.#end + ahead };
    const read = readAsCreator(this.#options, this.#parts, this.#assignment, definition, undefined);
    const row = await readOutermostTime(read, { reads, patterns: reads }, range, "min_time");
    const result = await readOutermostTime(read, { reads, patterns: writes }, range, "min_time");
    const point = earlier(row ?? range.end, result ?? range.end);
    if (!reach.repeatsRuns) return point;
    return withWholeRuns(this.#pastRuns(definition), { start: point, end: point + 1n }).start;
  }
}
