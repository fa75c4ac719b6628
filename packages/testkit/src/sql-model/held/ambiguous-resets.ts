/* Recognizes, from the readings alone, the flawless counters whose resets have the readings of a defect. */

/** The different readings between `from` and `to` may be a defect. */
interface Stretch {
  readonly from: number;
  readonly to: number;
  /** The step that makes it look like one. */
  readonly step: number;
  /** The first positive reading after the reset, or infinity if that is no evidence of one. */
  readonly restart: number;
}

const NEARBY = 8;
const MAX_SPIKE = 16;
const MAX_DIP = 64;

/**
 * True if a reset lowers the reading by at most 5%, or if it does not restart with a usual step and comes with a step of
 * over 3 times the nearby ones. Those exclude the steps of other such resets.
 */
export function hasAmbiguousReset(readings: readonly number[]): boolean {
  const values = readings.filter((value, at) => value !== readings[at - 1]);
  const valueAt = (at: number): number => values[at] ?? Number.NaN;
  const peaks = [...values.keys()].filter((at) => valueAt(at + 1) < valueAt(at));
  if (peaks.some((at) => valueAt(at) <= 1.05 * valueAt(at + 1))) return true;

  const stepTo = (at: number): number => valueAt(at) - valueAt(at - 1);
  const risesAround = ({ from, to }: Stretch, count: number): number[] =>
    [...range(from - count + 1, from + 1), ...range(to + 1, to + count + 1)].filter((at) => stepTo(at) > 0);
  const isSuspect = (stretch: Stretch, count: number): boolean => {
    const steps = Float64Array.from(risesAround(stretch, count), stepTo).sort();
    const usual = steps[(steps.length - 1) >> 1] ?? 0;
    const isShortSpike = valueAt(stretch.from + 1) > valueAt(stretch.from) && stretch.to - stretch.from <= 4;
    const before = valueAt(stretch.from);
    const counted = Math.abs(before - valueAt(stretch.from + 1) - stretch.step);
    const isRestored = 3 * counted <= usual && valueAt(stretch.to) <= 1.05 * before;
    if ((isShortSpike || isRestored) && stretch.step > 30 * usual) return true;
    return Math.min(stretch.step, stretch.restart) > 3 * usual;
  };
  const suspects = peaks
    .flatMap((peak) => [dropAt(valueAt, peak), ...dipAfter(valueAt, peak), ...spikesUntil(valueAt, peak)])
    .filter((stretch) => isSuspect(stretch, NEARBY) || isSuspect(stretch, 2 * NEARBY));
  return suspects.some((suspect) =>
    risesAround(suspect, NEARBY).every(
      (at) => 3 * stepTo(at) < suspect.step || suspects.some(({ from, to }) => from < at && at <= to),
    ),
  );
}

type Values = (at: number) => number;

function dropAt(valueAt: Values, peak: number): Stretch {
  return { from: peak, to: peak + 1, step: valueAt(peak + 1), restart: valueAt(peak + 1) };
}

function dipAfter(valueAt: Values, from: number): Stretch[] {
  const to = range(from + 2, from + MAX_DIP + 2).find((at) => valueAt(at) >= valueAt(from));
  if (to === undefined) return [];
  const steps = range(from + 2, to + 1).map((at) => Math.min(valueAt(at), valueAt(from)) - valueAt(at - 1));
  const first = valueAt(from + 1) || Math.min(valueAt(from), valueAt(from + 2));
  const restart = isErratic(valueAt, from, to) ? Number.POSITIVE_INFINITY : first;
  return [{ from, to, step: Math.max(...steps, valueAt(from + 1)), restart }];
}

function spikesUntil(valueAt: Values, peak: number): Stretch[] {
  const spikes: Stretch[] = [];
  for (const to of range(peak + 1, peak + NEARBY + 1).filter((at) => valueAt(at) < valueAt(peak)))
    for (const from of range(peak - MAX_SPIKE, peak).filter((at) => valueAt(at) <= valueAt(to))) {
      const inner = range(from + 1, to).map(valueAt);
      const step = (inner.find((value) => value > valueAt(to)) as number) - valueAt(from);
      const lows = inner.filter((value) => value > 0 && value < valueAt(from));
      const mismatch = Math.abs(step - (valueAt(to - 1) - valueAt(to)));
      const restart = isErratic(valueAt, from, to) ? Number.POSITIVE_INFINITY : (lows[0] ?? valueAt(to));
      if (lows.length <= 1 && step > 2 * Math.min(mismatch, valueAt(to) - valueAt(from)))
        spikes.push({ from, to, step, restart });
    }
  return spikes;
}

/** A restart is no evidence of a reset if they come every few readings. */
function isErratic(valueAt: Values, from: number, to: number): boolean {
  const falls = range(from + 1, to).filter((at) => valueAt(at) < valueAt(at - 1)).length;
  return falls > 1 && to - from - 1 < 3 * falls;
}

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, at) => from + at);
}
