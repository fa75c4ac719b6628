/** The expected points, and their comparison with stored ones. This file uses no code of the product. */

/** Values by series and time. */
export class Points {
  readonly series = new Map<string, Map<number, unknown>>();

  get size(): number {
    return this.series.values().reduce((sum, points) => sum + points.size, 0);
  }

  get(path: string, time: number): unknown {
    return this.series.get(path)?.get(time);
  }

  set(path: string, time: number, value: unknown): void {
    const points = this.series.get(path);
    if (points === undefined) this.series.set(path, new Map([[time, value]]));
    else points.set(time, value);
  }

  /** Adds a point that was read. A repeated point becomes a list of values, which equals no expected value. */
  addFound(path: string, time: number, value: unknown): void {
    const earlier = this.get(path, time);
    this.set(path, time, earlier === undefined ? value : [earlier, value]);
  }

  /** Removes the points of these series in [from, to), and returns them. */
  remove(paths: readonly string[], from: number, to: number): Points {
    const removed = new Points();
    for (const path of paths) {
      const points = this.series.get(path);
      for (const [time, value] of points ?? []) {
        if (time < from || time >= to) continue;
        removed.set(path, time, value);
        points?.delete(time);
      }
    }
    return removed;
  }

  /** Puts removed points back, except where a newer value exists. Returns how many it has put back. */
  restore(removed: Points): number {
    const before = this.size;
    for (const [path, points] of removed.series)
      for (const [time, value] of points) if (this.get(path, time) === undefined) this.set(path, time, value);
    return this.size - before;
  }
}

/** The times at which a read of a series may, or must, differ from the model. */
export interface Bounds {
  /** Earlier points had expired when the read began, and must be absent. */
  readonly absentBefore?: number;
  /** Earlier points had expired when the read ended. They may be absent, but must not be wrong. */
  readonly optionalBefore?: number;
  /** Points from this time on were still being written, and are not compared. */
  readonly pendingFrom?: number;
}

export interface Comparison {
  readonly equalPoints: number;
  /** Expired points that were absent, as required. */
  readonly expiredPoints: number;
  /** One line for each series and kind of difference. */
  readonly differences: readonly string[];
}

export function compare(model: Points, found: Points, boundsOf: (path: string) => Bounds = () => ({})): Comparison {
  let equalPoints = 0;
  let expiredPoints = 0;
  const differences: string[] = [];
  for (const path of new Set([...model.series.keys(), ...found.series.keys()])) {
    const { absentBefore = -Infinity, optionalBefore = absentBefore, pendingFrom = Infinity } = boundsOf(path);
    const expected = model.series.get(path) ?? new Map<number, unknown>();
    const actual = found.series.get(path) ?? new Map<number, unknown>();
    const timesOf: Record<"missing" | "unexpected" | "expired" | "wrong", number[]> = {
      missing: [],
      unexpected: [],
      expired: [],
      wrong: [],
    };
    for (const [time, value] of actual) {
      if (time >= pendingFrom) continue;
      if (!expected.has(time)) timesOf.unexpected.push(time);
      else if (time < absentBefore) timesOf.expired.push(time);
      else if (value !== expected.get(time)) timesOf.wrong.push(time);
      else equalPoints++;
    }
    for (const time of expected.keys()) {
      if (time >= pendingFrom || actual.has(time)) continue;
      if (time < absentBefore) expiredPoints++;
      else if (time >= optionalBefore) timesOf.missing.push(time);
    }
    for (const [kind, times] of Object.entries(timesOf)) {
      const [first] = times.sort((a, b) => a - b);
      if (first === undefined) continue;
      const example = `the first is ${shown(actual.get(first))}, and ${shown(expected.get(first))} in the model`;
      differences.push(`${path}: ${times.length} ${kind} from ${first} to ${times.at(-1)}; ${example}`);
    }
  }
  return { equalPoints, expiredPoints, differences };
}

function shown(value: unknown): string {
  return value === undefined ? "absent" : JSON.stringify(value).slice(0, 60);
}

/** The window length of the continuous queries that read rows. */
export const WINDOW_MS = 10_000;
/** The window length of the continuous query that reads the results of another. */
export const LONG_WINDOW_MS = 2 * WINDOW_MS;

/** Adds a source value to the sum of its window. Values are multiples of 0.25, so the order does not affect a sum. */
export function addToWindow(model: Points, path: string, time: number, value: number, windowMs = WINDOW_MS): void {
  const start = time - (time % windowMs);
  model.set(path, start, Number(model.get(path, start) ?? 0) + value);
}
