/* Indicators of technical analysis. They warm up as those of InfluxDB do, which count the value before the first as 0. */

import { DataType, isPresent } from "@ringtide/tsfile";
import { doublesOf, NumberWriter } from "../numbers.ts";
import type { NeighbourMaker } from "./neighbours.ts";

interface Indicator {
  /** The number of first results that rest on too few values. */
  readonly warmupPoints: number;
  readonly next: (value: number) => number;
}

type IndicatorMaker = (period: number, warmup: string) => Indicator;

const INDICATORS: Readonly<Record<string, IndicatorMaker>> = {
  exponential_moving_average: repeatedAverages([1]),
  double_exponential_moving_average: repeatedAverages([2, -1]),
  triple_exponential_moving_average: repeatedAverages([3, -3, 1]),
  triple_exponential_derivative: (period, warmup) => percentChange(repeatedAverages([0, 0, 1])(period, warmup)),
  relative_strength_index: gainsAndLosses((gains, losses) => 100 - 100 / (1 + gains / losses)),
  chande_momentum_oscillator: (period, warmup) => {
    if (warmup !== "none")
      return gainsAndLosses((gains, losses) => (100 * (gains - losses)) / (gains + losses))(period, warmup);
    const trend = efficiency(period, undefined);
    return { warmupPoints: period - 1, next: (value) => 100 * trend(value) };
  },
  kaufmans_efficiency_ratio: (period) => {
    const trend = efficiency(period, 0);
    return { warmupPoints: period, next: (value) => Math.abs(trend(value)) };
  },
  kaufmans_adaptive_moving_average: adaptiveAverage,
};

export const indicator: NeighbourMaker = (parameters) => {
  const make = INDICATORS[parameters.get("name") ?? ""] as IndicatorMaker;
  const { warmupPoints, next } = make(Number(parameters.get("points")), parameters.get("warmup") ?? "");
  const hold = Number(parameters.get("hold"));
  let skips = hold < 0 ? warmupPoints : hold;
  return (column) => {
    const values = doublesOf(column);
    const out = new NumberWriter(DataType.DOUBLE, values.length);
    for (let row = 0; row < values.length; row++) {
      if (!isPresent(column, row)) continue;
      const result = next(values[row] as number);
      if (skips-- <= 0 && Math.abs(result) !== Number.POSITIVE_INFINITY) out.set(row, result);
    }
    return out.column();
  };
};

/** An exponential moving average. Its first `points` values get their mean, or the weight of a shorter period. */
function smoothing(weight: number, points: number, warmup: string): Indicator["next"] {
  let count = 0;
  let average = 0;
  return (value) => {
    count++;
    average += (value - average) * (count > points ? weight : warmup === "simple" ? 1 / count : 2 / (count + 1));
    return average;
  };
}

/** A weighted sum of an average, the average of that, and so on. With `simple`, each waits until the one before is warm. */
function repeatedAverages(factors: readonly number[]): IndicatorMaker {
  return (period, warmup) => {
    const delay = warmup === "simple" ? period - 1 : 0;
    const levels = factors.map((factor, at) => ({
      factor,
      start: at * delay,
      smooth: smoothing(2 / (period + 1), period, warmup),
    }));
    let count = 0;
    const next = (value: number): number => {
      let average = value;
      let sum = 0;
      for (const { factor, start, smooth } of levels) {
        if (count >= start) average = smooth(average);
        sum += factor * average;
      }
      count++;
      return sum;
    };
    return { warmupPoints: period - 1 + delay * (factors.length - 1), next };
  };
}

function percentChange(inner: Indicator): Indicator {
  let current = 0;
  const next = (value: number): number => {
    const previous = current;
    current = inner.next(value);
    return (current / previous - 1) * 100;
  };
  return { warmupPoints: inner.warmupPoints + 1, next };
}

/** A function of the increases and the decreases, each with Wilder's smoothing. */
function gainsAndLosses(resultOf: (gains: number, losses: number) => number): IndicatorMaker {
  return (period, warmup) => {
    const gains = smoothing(1 / period, period + 1, warmup);
    const losses = smoothing(1 / period, period + 1, warmup);
    let previous = 0;
    const next = (value: number): number => {
      const change = value - previous;
      previous = value;
      return resultOf(gains(Math.max(change, 0)), losses(Math.max(-change, 0)));
    };
    return { warmupPoints: period, next };
  };
}

/** The net change over a period, divided by the sum of the absolute changes. It starts from `start`, or the first value. */
function efficiency(period: number, start: number | undefined): Indicator["next"] {
  const values: number[] = [];
  let count = 0;
  let distance = 0;
  let oldest = start;
  return (value) => {
    oldest ??= value;
    const previous = count === 0 ? oldest : (values[(count - 1) % period] as number);
    const leaving = values[count % period] ?? oldest;
    distance += Math.abs(value - previous) - Math.abs(leaving - oldest);
    oldest = leaving;
    values[count++ % period] = value;
    return value === oldest || distance === 0 ? 0 : (value - oldest) / distance;
  };
}

/** The weights of averages over 2 and 30 points, between which Kaufman's average adapts. */
const FAST_WEIGHT = 2 / 3;
const SLOW_WEIGHT = 2 / 31;

function adaptiveAverage(period: number): Indicator {
  const trend = efficiency(period, 0);
  let count = 0;
  let base = 0;
  const next = (value: number): number => {
    const weight = (Math.abs(trend(value)) * (FAST_WEIGHT - SLOW_WEIGHT) + SLOW_WEIGHT) ** 2;
    const average = base + weight * (value - base);
    base = ++count > period ? average : value;
    return average;
  };
  return { warmupPoints: period, next };
}
