import { halvesOf } from "../numbers.ts";
import { extremesOf } from "../order.ts";
import { type Points, timesIn, valuesOf } from "../points.ts";
import type { ChooseRows } from "./buckets.ts";

/** Picks a pseudorandom point per bucket, seeded by its first timestamp, so that results are repeatable on any node. */
export function randomPoints(points: Points): ChooseRows {
  const times = halvesOf(timesIn(points));
  return (from, to, out, place) => {
    out[place] = from + (scrambled(times[from * 2] as number) % (to - from));
    return place + 1;
  };
}

/** Hashes a number uniformly onto [0, 2^32), even if inputs are close together. */
function scrambled(value: number): number {
  const half = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const most = Math.imul(half ^ (half >>> 13), 0xc2b2ae35);
  return (most ^ (most >>> 16)) >>> 0;
}

/** Picks the first and last point of each bucket, and the minimum and maximum of the points between them. */
export function outlinePoints(points: Points): ChooseRows {
  const extremes = extremesOf(valuesOf(points));
  return (from, to, out, place) => {
    const chosen = to - from <= 4 ? Array.from({ length: to - from }, (_, at) => from + at) : outlineOf(from, to);
    out.set(chosen, place);
    return place + chosen.length;
  };

  function outlineOf(from: number, to: number): readonly number[] {
    const [least, greatest] = extremes(from + 1, to - 1);
    // If the minimum and maximum are the same point, add the last inner point instead.
    const others = least === greatest ? [least, to - 2] : [Math.min(least, greatest), Math.max(least, greatest)];
    return [...new Set([from, ...others, to - 1])];
  }
}
