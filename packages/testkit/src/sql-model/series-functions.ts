import type { TypeName } from "@ringtide/sql";

type Value = boolean | number | bigint | string;
export type Point = readonly [time: bigint, value: Value];
export type Parameters = Readonly<Record<string, string>>;

/** Models a multi-point function over the points of a series in time order. Shares no code with the real functions. */
type Rule = (points: readonly Point[], parameters: Parameters, type: TypeName) => readonly Point[];

/** Wraps integers and rounds FLOAT values to their type. */
function fitted(type: TypeName, value: Value): Value {
  if (type === "FLOAT") return Math.fround(Number(value));
  if (type === "INT32") return Number(BigInt.asIntN(32, BigInt(value)));
  return type === "INT64" ? BigInt.asIntN(64, BigInt(value)) : Number(value);
}

function minus(type: TypeName, [, a]: Point, [, b]: Point): Value {
  return fitted(type, typeof a === "bigint" ? a - (b as bigint) : Number(a) - Number(b));
}

function absolute(type: TypeName, value: Value): Value {
  return fitted(type, typeof value === "bigint" ? (value < 0n ? -value : value) : Math.abs(Number(value)));
}

/** A value for each point but the first. */
function ofPairs(join: (point: Point, before: Point, type: TypeName, unit: number) => Value): Rule {
  return (points, { unit = "1", ignoreDecreases }, type) =>
    points.slice(1).flatMap((point, at): Point[] => {
      const before = points[at] as Point;
      if (ignoreDecreases?.toLowerCase() === "true" && point[1] < before[1]) return [];
      return [[point[0], join(point, before, type, Number(unit))]];
    });
}

function total(points: readonly Point[]): number {
  return points.reduce((sum, [, value]) => sum + Number(value), 0);
}

/**
 * The order of the additions is that of the real function, so that results are equal even where huge values cancel:
 * from the last multiple of `points` outward.
 */
const movingAverage: Rule = (all, { points }) => {
  const count = Number(points);
  return all.slice(count - 1).map(([time], first): Point => {
    const middle = Math.ceil(first / count) * count;
    return [time, (total(all.slice(first, middle).toReversed()) + total(all.slice(middle, first + count))) / count];
  });
};

/** A rate is a DOUBLE, so the difference of two integers need not fit their type. */
function rate(point: Point, before: Point, type: TypeName, unit: number): number {
  const [value, earlier] = [point[1], before[1]];
  const change = typeof value === "bigint" ? value - BigInt(earlier) : Number(value) - Number(earlier);
  return Number(type === "FLOAT" ? Math.fround(Number(change)) : change) / (Number(point[0] - before[0]) / unit);
}

/** Strings compare by their UTF-8 bytes. */
function compared(a: Value, b: Value): number {
  if (typeof a === "string") return Buffer.compare(Buffer.from(a), Buffer.from(String(b)));
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Picks the k best points. On a tie the earliest wins; NaN comes last. */
function best(sign: 1 | -1): Rule {
  const rankOf = (value: Value) => (Number.isNaN(value) ? 1 : 0);
  return (points, { k }) =>
    points
      .map((point, at) => ({ point, at, value: point[1] }))
      .sort((a, b) => {
        const worse = rankOf(a.value) - rankOf(b.value);
        return worse || -sign * compared(a.value, b.value) || a.at - b.at;
      })
      .slice(0, Number(k))
      .sort((a, b) => a.at - b.at)
      .map(({ point }) => point);
}

function runs(zeros: boolean, measure: (run: readonly Point[]) => bigint): Rule {
  return (points, { min = "0", max = "9223372036854775807" }) => {
    const all: Point[][] = [[]];
    for (const point of points) {
      if ((Number(point[1]) === 0) === zeros) all.at(-1)?.push(point);
      else all.push([]);
    }
    return all.flatMap((run): Point[] => {
      const [first] = run;
      if (first === undefined || measure(run) < BigInt(min) || measure(run) > BigInt(max)) return [];
      return [[first[0], measure(run)]];
    });
  };
}

const count = (run: readonly Point[]) => BigInt(run.length);
const duration = (run: readonly Point[]) => (run.at(-1)?.[0] ?? 0n) - (run[0]?.[0] ?? 0n);

/** Applies `rule` to buckets, which are sized so that `times` points of each make up the requested proportion. */
function ofBuckets(times: (parameters: Parameters) => number, rule: Rule): Rule {
  return (points, parameters, type) => {
    const size = times(parameters) * Math.floor(1 / Number(parameters["proportion"] ?? "0.1"));
    const buckets = Array.from({ length: Math.ceil(points.length / size) }, (_, at) =>
      points.slice(at * size, at * size + size),
    );
    return buckets.flatMap((bucket) => rule(bucket, parameters, type));
  };
}

function extremes(points: readonly Point[]): { readonly least: Point; readonly greatest: Point } {
  const real = points.filter(([, value]) => !Number.isNaN(value));
  const [first] = real.length > 0 ? real : points.slice(-1);
  const from = first as Point;
  return {
    least: real.reduce((a, b) => (b[1] < a[1] ? b : a), from),
    greatest: real.reduce((a, b) => (b[1] > a[1] ? b : a), from),
  };
}

function inOrder(points: readonly Point[]): readonly Point[] {
  return [...new Set(points)].sort(([a], [b]) => (a < b ? -1 : 1));
}

const AGGREGATES: Readonly<Record<string, (points: readonly Point[]) => Value>> = {
  avg: (points) => points.reduce((sum, [, value]) => sum + Number(value), 0) / points.length,
  variance: (points) => {
    const mean = points.reduce((sum, [, value]) => sum + Number(value), 0) / points.length;
    return points.reduce((sum, [, value]) => sum + (Number(value) - mean) ** 2, 0) / points.length;
  },
  sum: (points) =>
    points.reduce(
      (sum: Value, [, value]) => (typeof value === "bigint" ? BigInt(sum) + value : Number(sum) + Number(value)),
      0,
    ),
  min: (points) => extremes(points).least[1],
  max: (points) => extremes(points).greatest[1],
  extreme: (points) => {
    const { least, greatest } = extremes(points);
    const [low, high] = [least[1], greatest[1]];
    const isFarther = typeof low === "bigint" ? -low > BigInt(high) : -Number(low) > Number(high);
    return isFarther ? low : high;
  },
};

const aggregate: Rule = (points, { type: name = "avg" }, type) => {
  const value = AGGREGATES[name]?.(points) ?? 0;
  return [[points[0]?.[0] ?? 0n, name === "avg" || name === "variance" ? value : fitted(type, value)]];
};

const outline: Rule = (points) => {
  if (points.length <= 4) return points;
  const between = points.slice(1, -1);
  const { least, greatest } = extremes(between);
  const other = least === greatest ? (between.at(-1) as Point) : greatest;
  return inOrder([points[0] as Point, least, other, points.at(-1) as Point]);
};

const outliers: Rule = (points, { type = "avg", number = "3" }) => {
  const most = Number(number);
  const [all, inner] = [points, points.slice(1, -1)];
  if (points.length <= most) return points;
  const score = SCORES[type] as (point: Point, at: number, all: readonly Point[]) => number;
  const candidates = type === "avg" ? all : points.length === most + 1 ? points.slice(0, -1) : inner;
  if (candidates.length <= most) return candidates;
  return inOrder(
    candidates
      .map((point) => {
        const at = all.indexOf(point);
        const found = score(point, at, all);
        return { point, at, score: Number.isNaN(found) ? Number.NEGATIVE_INFINITY : found };
      })
      .sort((a, b) => b.score - a.score || a.at - b.at)
      .slice(0, most)
      .map(({ point }) => point),
  );
};

function stepsAround([time, value]: Point, at: number, all: readonly Point[]) {
  const [before, after] = [all[at - 1] as Point, all[at + 1] as Point];
  const [x1, x2] = [Number(time - before[0]), Number(after[0] - time)];
  return { x1, x2, y1: Number(value) - Number(before[1]), y2: Number(after[1]) - Number(value) };
}

const SCORES: Readonly<Record<string, (point: Point, at: number, all: readonly Point[]) => number>> = {
  avg: ([, value], _, all) => Math.abs(Number(value) - all.reduce((sum, [, one]) => sum + Number(one), 0) / all.length),
  stendis: ([time, value], _, all) => {
    const [[startTime, start], [endTime, end]] = [all[0] as Point, all.at(-1) as Point];
    const [width, height] = [Number(endTime - startTime), Number(end) - Number(start)];
    return (
      Math.abs(height * Number(time - startTime) - width * (Number(value) - Number(start))) / Math.hypot(width, height)
    );
  },
  cos: (point, at, all) => {
    const { x1, x2, y1, y2 } = stepsAround(point, at, all);
    return -(x1 * x2 + y1 * y2) / (Math.hypot(x1, y1) * Math.hypot(x2, y2));
  },
  prenextdis: (point, at, all) => {
    const { x1, x2, y1, y2 } = stepsAround(point, at, all);
    return x1 + Math.abs(y1) + x2 + Math.abs(y2);
  },
};

const m4: Rule = (points, { windowSize, timeInterval, slidingStep, displayWindowBegin, displayWindowEnd }) => {
  const size = BigInt(windowSize ?? timeInterval ?? 0);
  const step = BigInt(slidingStep ?? size);
  const begin = windowSize === undefined ? BigInt(displayWindowBegin ?? points[0]?.[0] ?? 0) : 0n;
  const end = windowSize === undefined ? BigInt(displayWindowEnd ?? 2n ** 63n) : 2n ** 63n;
  const windows = new Map<bigint, Point[]>();
  for (const [at, point] of points.entries()) {
    const place = (windowSize === undefined ? point[0] : BigInt(at)) - begin;
    if (place < 0n || place + begin >= end || place % step >= size) continue;
    windows.set(place / step, [...(windows.get(place / step) ?? []), point]);
  }
  return [...windows.values()].flatMap((window) => {
    const { least, greatest } = extremes(window);
    const last = window.at(-1) as Point;
    return inOrder([window[0] as Point, ...[least, greatest].filter(([, value]) => value !== last[1]), last]);
  });
};

export const SERIES_RULES: Readonly<Record<string, Rule>> = {
  difference: ofPairs((point, before, type) => minus(type, point, before)),
  non_negative_difference: ofPairs((point, before, type) => absolute(type, minus(type, point, before))),
  time_difference: ofPairs((point, before) => point[0] - before[0]),
  derivative: ofPairs(rate),
  non_negative_derivative: ofPairs((...pair) => Math.abs(rate(...pair))),
  diff: ofPairs(([, value], [, before]) => Number(value) - Number(before)),
  change_points: (points) => points.filter(([, value], at) => value !== points[at - 1]?.[1]),
  moving_average: movingAverage,
  cumulative_sum: (points) => {
    let sum = 0;
    return points.map(([time, value]): Point => {
      sum += Number(value);
      return [time, sum];
    });
  },
  lag: (points, { rows = "1" }) =>
    points.slice(Number(rows)).map(([time], at): Point => [time, (points[at] as Point)[1]]),
  top_k: best(1),
  bottom_k: best(-1),
  zero_count: runs(true, count),
  non_zero_count: runs(false, count),
  zero_duration: runs(true, duration),
  non_zero_duration: runs(false, duration),
  // The result is deterministic only for buckets of one point.
  equal_size_bucket_random_sample: ofBuckets(
    () => 1,
    (bucket) => bucket,
  ),
  equal_size_bucket_agg_sample: ofBuckets(() => 1, aggregate),
  equal_size_bucket_m4_sample: ofBuckets(() => 4, outline),
  equal_size_bucket_outlier_sample: ofBuckets(({ number = "3" }) => Number(number), outliers),
  m4,
};
