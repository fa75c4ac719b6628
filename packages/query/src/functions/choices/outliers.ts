import { columnAt } from "@ringtide/tsfile";
import { differencesOf } from "../neighbours/differences.ts";
import { doublesOf } from "../numbers.ts";
import { type Points, valuesOf } from "../points.ts";
import type { ChooseRows } from "./buckets.ts";

interface Numbers {
  readonly values: Float64Array;
  /** The ticks since the previous point. */
  readonly ticks: Float64Array;
}

/** Writes an outlier score for the rows in [from, to). */
type Score = (numbers: Numbers, from: number, to: number, scores: Float64Array) => void;

const SCORES = {
  /** The distance from the mean. */
  avg: ({ values }, from, to, scores) => {
    let sum = 0;
    for (let row = from; row < to; row++) sum += values[row] as number;
    const mean = sum / (to - from);
    for (let row = from; row < to; row++) scores[row] = Math.abs((values[row] as number) - mean);
  },
  /** The distance from the line between the first and the last point. */
  stendis: ({ values, ticks }, from, to, scores) => {
    let width = 0;
    for (let row = from + 1; row < to; row++) width += ticks[row] as number;
    const start = values[from] as number;
    const height = (values[to - 1] as number) - start;
    const length = Math.hypot(width, height);
    let x = 0;
    for (let row = from + 1; row < to - 1; row++) {
      x += ticks[row] as number;
      scores[row] = Math.abs(height * x - width * ((values[row] as number) - start)) / length;
    }
  },
  /** How sharply the line through the points turns. */
  cos: ({ values, ticks }, from, to, scores) => {
    for (let row = from + 1; row < to - 1; row++) {
      const [x1, x2] = [ticks[row] as number, ticks[row + 1] as number];
      const y1 = (values[row] as number) - (values[row - 1] as number);
      const y2 = (values[row + 1] as number) - (values[row] as number);
      scores[row] = -(x1 * x2 + y1 * y2) / (Math.hypot(x1, y1) * Math.hypot(x2, y2));
    }
  },
  /** The distances from both neighbors, in ticks and in values. */
  prenextdis: ({ values, ticks }, from, to, scores) => {
    for (let row = from + 1; row < to - 1; row++) {
      const y1 = Math.abs((values[row] as number) - (values[row - 1] as number));
      const y2 = Math.abs((values[row + 1] as number) - (values[row] as number));
      scores[row] = (ticks[row] as number) + y1 + (ticks[row + 1] as number) + y2;
    }
  },
} satisfies Record<string, Score>;

type ScoreName = keyof typeof SCORES;

/** Selects the `wanted` highest-scoring points of each bucket. In a tie, the earliest wins. */
export function outliers(type: string, wanted: number): (points: Points) => ChooseRows {
  const name = type as ScoreName;
  const score: Score = SCORES[name];
  return (points) => {
    const numbers = { values: doublesOf(valuesOf(points)), ticks: doublesOf(differencesOf(columnAt(points, 0))) };
    const scores = new Float64Array(points.rows);
    return (from, to, out, place) => {
      const [first, last] = candidates(from, to, wanted, name === "avg");
      const rows = Uint32Array.from({ length: last - first }, (_, at) => first + at);
      if (rows.length > wanted) {
        score(numbers, from, to, scores);
        for (const row of rows) if (Number.isNaN(scores[row])) scores[row] = Number.NEGATIVE_INFINITY;
        rows.sort((a, b) => (scores[b] as number) - (scores[a] as number) || a - b);
      }
      const chosen = rows.subarray(0, wanted).sort();
      out.set(chosen, place);
      return place + chosen.length;
    };
  };
}

/** All scores except `avg` need neighbors, so the ends of a bucket are candidates only if it has few points. */
function candidates(from: number, to: number, wanted: number, hasMean: boolean): readonly [from: number, to: number] {
  const count = to - from;
  if (hasMean || count <= wanted) return [from, to];
  return count === wanted + 1 ? [from, to - 1] : [from + 1, to - 1];
}
