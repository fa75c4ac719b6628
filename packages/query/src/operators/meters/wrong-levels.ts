/*
 * Finds the spikes and dips of a meter. Both contain a fall, so readings that never fall are never ignored.
 *
 * A stretch of levels is a suspect if it is abrupt beside the usual steps nearby, and far more so if it may be a reset. It is
 * wrong if it is also abrupt beside the largest step nearby that belongs to no suspect. Frequent defects therefore cannot
 * hide each other, and a burst on a daily counter is accepted if the counter has made a similar one.
 *
 * A stage sees the results of earlier stages but not its own, so a decision depends only on the levels within REACH, and
 * not on where a scan began.
 */

import { ACCEPTED, DIP, INVALID, SPIKE } from "./defects.ts";
import {
  isClose,
  isFarApart,
  type Levels,
  MAX_SPIKE_LEVELS,
  MAX_WRONG_LEVELS,
  NEARBY_LEVELS,
  NEIGHBORS,
} from "./levels.ts";
import { IMPLAUSIBLE, IMPOSSIBLE, type NearbySteps, UNUSUAL } from "./nearby-steps.ts";

/** The levels between `from` and `to`. */
interface Suspect {
  readonly defect: typeof SPIKE | typeof DIP;
  readonly from: number;
  readonly to: number;
  /** The readings are correct if the meter makes a step of this size nearby, within `ticks`. */
  readonly excuse: number;
  readonly ticks: number;
}

/** True for a fall that is too small even for a reset that happens to restore the reading. */
export function isRounding(before: number, after: number): boolean {
  return IMPOSSIBLE * (before - after) < before;
}

export class WrongLevels {
  readonly #levels: Levels;
  readonly #values: Float64Array;
  readonly #marks: Uint8Array;
  readonly #nearby: NearbySteps;
  #first = 0;
  #last = 0;

  constructor(levels: Levels, marks: Uint8Array, nearby: NearbySteps) {
    this.#levels = levels;
    this.#values = levels.values;
    this.#marks = marks;
    this.#nearby = nearby;
  }

  /** Gives each of the levels [first, last] its defect or ACCEPTED. */
  mark(first: number, last: number): void {
    this.#first = first;
    this.#last = last;
    const peaks = this.#markInvalid();
    const suspectSpikes = this.#markSuspects(peaks, (peak) => this.#spikeUntil(peak));
    let suspectDips = this.#markSuspects(peaks, (peak) => this.#dipAfter(peak));
    const spikes = suspectSpikes.filter((spike) => this.#isWrong(spike));
    if (spikes.length < suspectSpikes.length) {
      // The search for dips has skipped correct readings.
      this.#replaceMarks([...suspectSpikes, ...suspectDips], spikes);
      suspectDips = this.#markSuspects(peaks, (peak) => this.#dipAfter(peak));
    }
    const dips = suspectDips.filter((dip) => this.#isWrong(dip));
    if (dips.length < suspectDips.length) this.#replaceMarks(suspectDips, [...spikes, ...dips]);
    for (const peak of peaks)
      if (this.#isAveraged(peak + 1) && this.#isKept(peak) && this.#isKept(peak + 1)) this.#marks[peak + 1] = DIP;
  }

  /** Accepts all other levels, and returns those whose next valid level is lower. */
  #markInvalid(): number[] {
    const values = this.#values;
    const marks = this.#marks;
    const last = this.#last;
    const peaks: number[] = [];
    for (let level = this.#first, previous = level; level <= last; level++) {
      const value = values[level] as number;
      marks[level] = Number.isNaN(value) ? INVALID : ACCEPTED;
      if (value < (values[previous] as number) && level - previous <= MAX_WRONG_LEVELS) peaks.push(previous);
      if (!Number.isNaN(value)) previous = level;
    }
    return peaks;
  }

  #markSuspects(peaks: readonly number[], find: (peak: number) => Suspect | undefined): Suspect[] {
    const suspects = peaks.map(find).filter((suspect) => suspect !== undefined);
    for (const suspect of suspects) this.#markSuspect(suspect);
    return suspects;
  }

  #markSuspect({ defect, from, to }: Suspect): void {
    const values = this.#values;
    for (let level = from + 1; level < to; level++) {
      const value = values[level] as number;
      const isPart = defect === SPIKE ? value > (values[to] as number) : value < (values[from] as number);
      if (isPart && this.#isKept(level)) this.#marks[level] = defect;
    }
  }

  #replaceMarks(old: readonly Suspect[], suspects: readonly Suspect[]): void {
    for (const { from, to } of old)
      for (let level = from + 1; level < to; level++) if (this.#marks[level] !== INVALID) this.#marks[level] = ACCEPTED;
    for (const suspect of suspects) this.#markSuspect(suspect);
  }

  #isWrong({ from, to, excuse, ticks }: Suspect): boolean {
    return this.#nearby.largest(from, to, ticks) < excuse;
  }

  /** True unless the level is invalid or a spike. */
  #isKept(level: number): boolean {
    return (this.#marks[level] as number) >= DIP;
  }

  /** A spike rises abruptly, and the meter then continues from where it was. It may be mixed with dips. */
  #spikeUntil(peak: number): Suspect | undefined {
    const values = this.#values;
    const earliest = Math.max(this.#first, peak - MAX_SPIKE_LEVELS);
    for (let to = peak + 1, tried = -1; to <= Math.min(this.#last, peak + NEIGHBORS); to++) {
      const after = values[to] as number;
      const previous = values[to - 1] as number;
      const isCounting = tried >= 0 && previous <= after && !isFarApart(previous, after);
      if (isCounting || !(after > tried && after < (values[peak] as number))) continue;
      tried = after;
      for (let from = peak - 1, before = -1; from >= earliest; from--) {
        const value = values[from] as number;
        if (!(value <= after && value > before)) continue;
        before = value;
        const spike = this.#spikeBetween(from, to);
        if (spike !== undefined) return spike;
      }
    }
    return undefined;
  }

  #spikeBetween(from: number, to: number): Suspect | undefined {
    const levels = this.#levels;
    const values = this.#values;
    const before = values[from] as number;
    const after = values[to] as number;
    let top = from + 1;
    while (!((values[top] as number) > after)) top++;
    const rise = (values[top] as number) - before;
    // Low readings other than 0 suggest that the meter has counted up again after a reset.
    let lows = 0;
    for (let level = from + 1; level < to; level++)
      if ((values[level] as number) > 0 && (values[level] as number) < before) lows++;
    // A misread digit falls by as much as it has risen, however much the meter counts meanwhile.
    const mismatch = Math.abs(rise - ((values[to - 1] as number) - after));
    const isCounting = to > from + 2 && levels.isRising(from, to - 1);
    const returns = isFarApart(after - before, rise);
    if (lows > 1 || !(returns || (isCounting && isFarApart(mismatch, rise)))) return undefined;
    const ticks = Math.max(levels.gap(top - 1, top), levels.gap(to - 1, to));
    const usual = this.#usualStep(from, to, SPIKE, ticks);
    const isShifted = isCounting && mismatch <= UNUSUAL * usual && after > UNUSUAL * usual;
    if (!returns && !isShifted) return undefined;
    const reachable = Math.max(rise / IMPLAUSIBLE, IMPLAUSIBLE * this.#nearby.most(levels.gap(from, to)));
    if (after - before > reachable && !isClose(before, after)) return undefined;
    // If the fall may be a reset, the spike must be short and high.
    const mayBeReset = !isShifted && this.#countsFromZero(from, to, usual);
    if (mayBeReset && to - top > (before > 0 ? UNUSUAL : 1)) return undefined;
    const excuse = rise / (mayBeReset ? IMPLAUSIBLE : UNUSUAL);
    if (usual >= excuse || this.#isUsualHeight(from, to, Math.min(NEIGHBORS * usual, rise / 2))) return undefined;
    return { defect: SPIKE, from, to, excuse, ticks };
  }

  /** Tells correct readings between two dips from a spike: more nearby readings continue them than the level `to`. */
  #isUsualHeight(from: number, to: number, distance: number): boolean {
    const values = this.#values;
    const base = values[to] as number;
    if (from - NEARBY_LEVELS >= this.#first && this.#levels.isRising(from - NEARBY_LEVELS, from)) return false;
    const continues = (level: number, reading: number, maxStep: number): boolean => {
      const step = (level < to ? 1 : -1) * (reading - (values[level] as number));
      return step >= 0 && (step < maxStep || isClose(values[level] as number, reading));
    };
    const last = Math.min(this.#last, to + MAX_WRONG_LEVELS);
    let balance = 0;
    for (let level = Math.max(this.#first, from - MAX_WRONG_LEVELS); level <= last; level++) {
      if (level > from && level < to) continue;
      const isSteady = level < to ? this.#levels.isRising(level, from) : this.#levels.isRising(to, level);
      let vote = continues(level, base, isSteady ? distance : 0) ? -1 : 0;
      for (let high = from + 1; high < to && vote === 0; high++) {
        const height = values[high] as number;
        if (height > base && continues(level, height, distance)) vote = 1;
      }
      balance += vote;
    }
    return balance > 0;
  }

  /** A dip ends with the first reading that is as high as the one before it. It may follow a spike. */
  #dipAfter(peak: number): Suspect | undefined {
    const values = this.#values;
    let from = peak;
    while (from > Math.max(this.#first, peak - MAX_SPIKE_LEVELS) && !this.#isKept(from)) from--;
    if (!this.#isKept(from)) return undefined;
    const before = values[from] as number;
    const limit = Math.min(this.#last, from + 1 + MAX_WRONG_LEVELS);
    let to = from + 1;
    while (to <= limit && ((values[to] as number) < before || !this.#isKept(to))) to++;
    return to > limit ? undefined : this.#dipBetween(from, to);
  }

  /** After a reset, a meter counts up from about 0. After a dip, it returns to its earlier reading at once. */
  #dipBetween(from: number, to: number): Suspect | undefined {
    const levels = this.#levels;
    const before = this.#values[from] as number;
    let lowest = before;
    // The largest step on the way back.
    let rise = 0;
    let riseGap = 0;
    for (let level = from + 1, previous = before; level <= to; level++) {
      const value = Math.min(before, this.#values[level] as number);
      if (!this.#isKept(level) || value < 0) continue;
      lowest = Math.min(lowest, value);
      if (value - previous > rise) {
        rise = value - previous;
        riseGap = levels.gap(level - 1, level);
      }
      previous = value;
    }
    const ticks = Math.max(riseGap, levels.gap(from, from + 1));
    const certain: Suspect = { defect: DIP, from, to, excuse: Number.POSITIVE_INFINITY, ticks };
    // No reset leads to a negative reading.
    if (lowest === before || isRounding(before, lowest)) return certain;
    const isDeep = isFarApart(lowest, before);
    if (isDeep && to - from > MAX_SPIKE_LEVELS && UNUSUAL * rise < before - lowest) return undefined;
    const usual = this.#usualStep(from, to, DIP, ticks);
    // If the fall may be a reset, the low readings must hardly count, and one large step must restore the reading.
    const mayBeReset = this.#countsFromZero(from, to, usual);
    const isRestored = UNUSUAL * (before - lowest - rise) <= usual && isClose(before, this.#values[to] as number);
    if (mayBeReset && !isRestored) return undefined;
    const excuse = (isDeep ? rise : lowest) / (mayBeReset ? IMPLAUSIBLE : UNUSUAL);
    if (usual >= excuse) return undefined;
    return isClose(lowest, before) ? certain : { defect: DIP, from, to, excuse, ticks };
  }

  /** The step across the suspect shows how the meter counts if there is no other, or a long level hides the earlier ones. */
  #usualStep(from: number, to: number, minMark: number, ticks: number): number {
    const usual = this.#nearby.usual(from, to, minMark, ticks);
    const before = this.#values[from] as number;
    const across = (this.#values[to] as number) - before;
    if (this.#nearby.count > 0) return this.#levels.isLong(from) ? Math.max(usual, across) : usual;
    // A counter that has only reached 1, such as one for parts or showers, may do so in one step.
    return before <= 1 ? 1 : across;
  }

  /** True if the first positive reading below the level `from` is small, or else that level itself. */
  #countsFromZero(from: number, to: number, usual: number): boolean {
    const values = this.#values;
    const before = values[from] as number;
    let first = this.#isAveraged(from + 1) ? from + 2 : from + 1;
    while (first < to && !((values[first] as number) > 0 && (values[first] as number) < before)) first++;
    if (first >= to) return before <= UNUSUAL * usual;
    return (values[first] as number) <= UNUSUAL * usual && !this.#isErratic(from, to);
  }

  /** True if the levels in between fall again and again, with too few readings for a counter that is reset. */
  #isErratic(from: number, to: number): boolean {
    let falls = 0;
    let readings = 0;
    for (let level = from + 1; level < to; level++) {
      falls += Number((this.#values[level] as number) < (this.#values[level - 1] as number));
      readings += this.#levels.counts[level] as number;
    }
    return to - from <= MAX_SPIKE_LEVELS && falls > 1 && readings < UNUSUAL * falls;
  }

  /** A logger that averages its samples records one value between the last reading and the reset. */
  #isAveraged(level: number): boolean {
    if (level >= this.#last || this.#levels.counts[level] !== 1) return false;
    const value = this.#values[level] as number;
    const next = this.#values[level + 1] as number;
    return value < (this.#values[level - 1] as number) && next >= 0 && isFarApart(next, value);
  }
}
