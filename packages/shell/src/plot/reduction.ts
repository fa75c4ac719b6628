/** A summary of the points in a segment of time, sufficient to draw them. */
interface Segment {
  readonly min: number;
  readonly max: number;
  /** The earliest and the latest point, where the line enters and leaves the segment. */
  readonly firstTime: number;
  readonly first: number;
  readonly lastTime: number;
  readonly last: number;
}

/** Marks a segment with rows but without values. */
const GAP = "gap";
type Content = Segment | typeof GAP;

/** A column of the drawing. */
export interface Drawn {
  readonly x: number;
  /** What to draw in this column, or undefined for a gap. */
  readonly segment: Segment | undefined;
}

/** Segments per column of the drawing, which keeps the error of a column's edges to a few percent of its width. */
const SEGMENTS_PER_COLUMN = 16;

/**
 * Reduces points of several series to what a drawing needs. Takes constant memory for any number of points, in any
 * order. Divides time into segments, whose length doubles whenever there are too many. The extremes are exact.
 */
export class Reduction {
  readonly #most: number;
  readonly #series: readonly Map<number, Content>[];
  /** Length of a segment in ticks. */
  #length = 1;
  /** Numbers of the first and the last segment. */
  #from = Infinity;
  #to = -Infinity;

  /** `series` and `columns` are upper bounds for the drawing. */
  constructor(series: number, columns: number) {
    this.#most = columns * SEGMENTS_PER_COLUMN;
    this.#series = Array.from({ length: series }, () => new Map<number, Content>());
  }

  /** Adds a point. `time` is in ticks from any origin. A missing or infinite value makes a gap. */
  add(series: number, time: number, value: number | undefined): void {
    const segments = this.#series[series];
    if (segments === undefined) return;
    const key = Math.floor(time / this.#length);
    this.#from = Math.min(this.#from, key);
    this.#to = Math.max(this.#to, key);
    const known = segments.get(key);
    if (value === undefined || !Number.isFinite(value)) {
      if (known === undefined) segments.set(key, GAP);
    } else {
      const point = { min: value, max: value, firstTime: time, first: value, lastTime: time, last: value };
      segments.set(key, known === undefined ? point : joined(known, point));
    }
    if (known === undefined && segments.size > this.#most) this.#lengthen();
  }

  /** Lengthens the segments until at most three quarters remain. Sparse points may need several doublings. */
  #lengthen(): void {
    while (this.#series.some(({ size }) => size > 0.75 * this.#most)) {
      this.#length *= 2;
      this.#from = Math.floor(this.#from / 2);
      this.#to = Math.floor(this.#to / 2);
      for (const segments of this.#series) {
        const shorter = [...segments];
        segments.clear();
        for (const [key, content] of shorter) {
          const half = Math.floor(key / 2);
          const known = segments.get(half);
          segments.set(half, known === undefined ? content : joined(known, content));
        }
      }
    }
  }

  /** The extremes of a series. Undefined when it has no values. */
  extremes(series: number): { readonly min: number; readonly max: number } | undefined {
    let all: Content = GAP;
    for (const content of this.#series[series]?.values() ?? []) all = joined(all, content);
    return all === GAP ? undefined : all;
  }

  /** The column in which a time is drawn, counted from 0. */
  xOf(time: number, columns: number): number {
    return this.#xOfKey(Math.floor(time / this.#length), columns);
  }

  #xOfKey(key: number, columns: number): number {
    const count = this.#to - this.#from + 1;
    const scale = count > columns ? columns / count : (columns - 1) / Math.max(count - 1, 1);
    return Math.floor((key - this.#from) * scale);
  }

  /** The columns of a series, from left to right. */
  drawn(series: number, columns: number): readonly Drawn[] {
    const contents = new Map<number, Content>();
    for (const [key, content] of this.#series[series] ?? []) {
      const x = this.#xOfKey(key, columns);
      const known = contents.get(x);
      contents.set(x, known === undefined ? content : joined(known, content));
    }
    return [...contents]
      .map(([x, content]) => ({ x, segment: content === GAP ? undefined : content }))
      .sort((one, other) => one.x - other.x);
  }
}

function joined(one: Content, other: Content): Content {
  if (one === GAP) return other;
  if (other === GAP) return one;
  const first = other.firstTime < one.firstTime ? other : one;
  const last = other.lastTime >= one.lastTime ? other : one;
  return {
    min: Math.min(one.min, other.min),
    max: Math.max(one.max, other.max),
    firstTime: first.firstTime,
    first: first.first,
    lastTime: last.lastTime,
    last: last.last,
  };
}
