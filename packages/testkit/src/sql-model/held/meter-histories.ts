/* Generates a load, and from it the readings of counters that are flawless, or whose errors all end. */

import type { Dice } from "../dice.ts";

export interface MeterHistory {
  readonly kind: string;
  /** In minutes. */
  readonly times: readonly number[];
  readonly values: readonly number[];
}

const DAY = 1440;

/** Each returns a function that is called for every minute in order, and returns what is consumed in it. */
const LOADS: Readonly<Record<string, (dice: Dice) => (minute: number) => number>> = {
  steady: (dice) => () => 1 + dice.next(),
  solar: (dice) => {
    let sky = 1;
    return (minute) => {
      if (minute % 240 === 0) sky = 0.2 + dice.next();
      return 20 * sky * Math.max(0, -Math.cos((2 * Math.PI * minute) / DAY));
    };
  },
  shifts: (dice) => (minute) => (minute % DAY >= 360 && minute % DAY < 1320 ? 4 + dice.next() : 0),
  // Each day repeats the readings of the one before.
  batches: () => (minute) => (minute % DAY >= 360 && minute % DAY < 1320 && minute % 480 >= 120 ? 5 : 0),
  rain: (dice) => bursts(dice, { meanPause: 900, meanLength: 90, idle: 0, rate: 0.03 }),
  taps: (dice) => bursts(dice, { meanPause: 120, meanLength: 4, idle: 0, rate: 8 }),
  standby: (dice) => bursts(dice, { meanPause: 600, meanLength: 60, idle: 0.1, rate: 10 }),
};

interface Bursts {
  readonly meanPause: number;
  readonly meanLength: number;
  readonly idle: number;
  readonly rate: number;
}

function bursts(dice: Dice, { meanPause, meanLength, idle, rate }: Bursts): () => number {
  let current = idle;
  return () => {
    if (current === idle && dice.chance(1 / meanPause)) current = rate * 10 ** (dice.next() - 0.5);
    else if (dice.chance(1 / meanLength)) current = idle;
    return current;
  };
}

export const LOAD_NAMES: readonly string[] = Object.keys(LOADS);
const RESOLUTION = 0.2;

/** Yields a time and a reading without end. `period` is the number of minutes after which the counter returns to 0. */
function* readingsOf(dice: Dice, load: string, interval: number, period: number): Generator<[number, number], never> {
  const amountIn = (LOADS[load] as (typeof LOADS)[string])(dice);
  const start = dice.below(DAY);
  for (let minute = 0, counted = 0; ; minute++) {
    if (minute % period === 0) counted = 0;
    if (minute >= start && (minute - start) % interval === 0)
      yield [minute, Math.floor(counted / RESOLUTION) * RESOLUTION];
    counted += amountIn(minute);
  }
}

/** Returns an interval between a minute and 12 hours. */
export function samplingInterval(dice: Dice): number {
  return dice.chance(0.5) ? dice.pick([1, 5, 15, 60, 180, 360, 720]) : Math.ceil(720 ** dice.next());
}

/** A counter without defects, which returns to 0 after the given days. */
export function flawlessCounter(dice: Dice, load: string, interval: number, resetDays: number): MeterHistory {
  const days = Math.min(dice.pick([10, 20]), 2 + interval);
  const readings = readingsOf(dice, load, interval, resetDays * DAY);
  const points = Array.from({ length: Math.ceil((days * DAY) / interval) }, () => readings.next().value);
  return {
    kind: `${load} every ${interval} min`,
    times: points.map(([time]) => time),
    values: points.map(([, value]) => value),
  };
}

/** Returns the wrong reading for a true one. `first` is the true reading when the error began. */
type ReadingError = (dice: Dice, first: number) => (value: number) => number;

/** Each has the most readings for which it must cancel out. */
const ERRORS: Readonly<Record<string, readonly [maxReadings: number, error: ReadingError]>> = {
  "a misread digit": [
    Number.POSITIVE_INFINITY,
    (dice, first) => {
      const offset = dice.pick([1, -1]) * 10 ** dice.below(Math.log10(first / 2));
      return (value) => value + offset;
    },
  ],
  "a wrong factor": [
    Number.POSITIVE_INFINITY,
    (dice) => {
      const factor = 0.6 + dice.next();
      return (value) => value * factor;
    },
  ],
  noise: [Number.POSITIVE_INFINITY, (dice) => (value) => value * (1 + (dice.next() - 0.5) / 100)],
  "a frozen reading": [Number.POSITIVE_INFINITY, (_, first) => () => first],
  "an error code": [
    Number.POSITIVE_INFINITY,
    (dice) => {
      const code = dice.pick([0, 0, Number.NaN, -9999, 2 ** 32 - 1]);
      return () => code;
    },
  ],
  "a lost or added digit": [
    12,
    (dice) => {
      const factor = dice.pick([0.1, 10, 1000]);
      return (value) => value * factor;
    },
  ],
  "averaged zeros": [12, (dice) => (value) => (value * dice.below(15)) / 15],
};

export const ERROR_NAMES: readonly string[] = Object.keys(ERRORS);
const CORRECT_READINGS = 20;
/** Errors under 5% cancel out however close they are. Larger ones need different correct readings between them. */
const SMALL_ERRORS = ["noise", "a frozen reading"];
/** On a newer meter, a large error can have the readings of a reset. */
const MIN_AGE_IN_STEPS = 400;

/** A counter that is never reset, with errors of up to `maxReadings`. Its first and last readings are correct. */
export function counterWithErrors(dice: Dice, name: string, interval: number, maxReadings: number): MeterHistory {
  const [limit, error] = ERRORS[name] as (typeof ERRORS)[string];
  const isSmall = SMALL_ERRORS.includes(name);
  const load = dice.pick(LOAD_NAMES);
  const readings = readingsOf(dice, load, interval, Number.POSITIVE_INFINITY);
  const times: number[] = [];
  const counted: number[] = [];
  const read = (count: number, countsRepeats: boolean): void => {
    for (let left = count; left > 0; ) {
      const [time, value] = readings.next().value;
      if (countsRepeats || value !== counted.at(-1)) left--;
      times.push(time);
      counted.push(value);
    }
  };
  const errors = Array.from({ length: 1 + dice.below(3) }, (_, number) => {
    read(CORRECT_READINGS, isSmall || number === 0);
    const first = times.length;
    const length = Math.ceil(Math.min(limit, maxReadings) ** dice.next());
    read(length, true);
    return { first, length };
  });
  read(CORRECT_READINGS, true);
  // The meter has been running for between a month and ten years.
  const age = 30 * DAY * 120 ** dice.next();
  const largestStep = counted.reduce((most, value, at) => Math.max(most, value - (counted[at - 1] ?? value)), 0);
  const usual = (age * (counted.at(-1) as number)) / (times.at(-1) as number);
  const start = 100 + Math.round(Math.max(usual, isSmall ? 0 : MIN_AGE_IN_STEPS * largestStep));
  const values = counted.map((value) => start + value);
  for (const { first, length } of errors) {
    const wrong = error(dice, values[first - 1] as number);
    for (let at = first; at < first + length; at++) values[at] = wrong(values[at] as number);
  }
  const lengths = errors.map(({ length }) => length).join(", ");
  return { kind: `${load} every ${interval} min, with ${name} for ${lengths} readings`, times, values };
}
