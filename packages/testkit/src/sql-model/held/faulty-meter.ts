/* Generates the readings of a meter from a known consumption, with the defects that real meters and gateways have. */

import type { Dice } from "../dice.ts";

interface MeterReading {
  readonly time: number;
  readonly value: number;
  /** The true consumption since the first reading. */
  readonly truth: number;
}

interface MeterOptions {
  readonly start: number;
  readonly interval: number;
  readonly readings: number;
  /** The counter returns to 0 after this many intervals, like one for the day. */
  readonly resetEvery?: number | undefined;
}

/** The most that a meter counts in one interval. */
export const MAX_METER_STEP = 10;
/** A defect cannot be recognized without some correct readings around it. */
const CORRECT_READINGS = 12;

/** Each returns a wrong reading, or undefined for a missing one. `last` is the last correct reading. */
type Defect = (dice: Dice, value: number, last: number) => number | undefined;

const DEFECTS: readonly (readonly [maxReadings: number, defect: Defect])[] = [
  [30, () => 0],
  [10, () => Number.NaN],
  [5, () => -9999],
  [5, () => 2 ** 32 - 1],
  [3, (dice, value) => value * (2 + dice.below(9)) + 500],
  // A logger has averaged correct readings and zeros.
  [12, (dice, _, last) => (last * dice.below(15)) / 15],
  [3, (_, __, last) => last - 0.01],
  [10, (_, __, last) => last],
  [30, () => undefined],
  [4, (dice) => dice.pick([0, Number.NaN, 1e9, Number.POSITIVE_INFINITY])],
];

export function faultyMeter(dice: Dice, { start, interval, readings, resetEvery }: MeterOptions): MeterReading[] {
  const result: MeterReading[] = [];
  const period = resetEvery ?? readings;
  let value = resetEvery === undefined ? dice.pick([500, 8120.5, 90412.31, 2e7]) : 0;
  let last = value;
  let truth = 0;
  let load = MAX_METER_STEP / 2;
  let defect: Defect | undefined;
  let defectEnd = 0;
  for (let at = 0; at < readings; at++) {
    if (dice.chance(0.04)) load = MAX_METER_STEP * dice.pick([0, 0.1, 0.5, 1, 1]);
    const step = at === 0 ? 0 : Math.round(load * (50 + dice.below(51))) / 100;
    truth += step;
    value = at > 0 && at % period === 0 ? step : value + step;
    // What a counter has counted between its last correct reading and a reset is lost to any method.
    const room = Math.min(period - (at % period), readings - at) - CORRECT_READINGS;
    if (at >= defectEnd + CORRECT_READINGS && room > 0 && at % period > 0 && dice.chance(0.04)) {
      const [maxReadings, chosen] = dice.pick(DEFECTS);
      const isReplaced = resetEvery === undefined && dice.chance(0.08);
      // The new value is no whole fraction of the old one, or a spike could look like the end of a dip.
      if (isReplaced) value = value > 5000 ? dice.pick([0, 150, 0.4 * value]) : value + 1e6;
      defect = chosen;
      defectEnd = isReplaced ? at : at + 1 + dice.below(Math.min(maxReadings, room));
    }
    if (at >= defectEnd) last = value;
    const read = at < defectEnd ? defect?.(dice, value, last) : value;
    if (read !== undefined) result.push({ time: start + at * interval, value: read, truth });
  }
  return result;
}
