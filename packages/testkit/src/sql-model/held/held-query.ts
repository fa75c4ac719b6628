/* A query on held values, as the model sees it. It shares nothing with the parser or the planner. */

export type Cell = number | string | boolean | null;

export interface SeriesUse {
  readonly measurement: string;
  readonly hasLocf: boolean;
  readonly maxAge: bigint | undefined;
}

/** An expression of the series of one machine. */
export interface Term {
  /** True if a machine without the first series has no result. */
  readonly needsFirstSeries?: boolean;
  readonly sql: string;
  readonly uses: readonly SeriesUse[];
  /** Takes a value for each of `uses`. */
  readonly evaluate: (values: readonly Cell[]) => Cell;
}

export const HELD_AGGREGATES = ["time_weighted_avg", "duration", "duration_if", "increase", "rate"] as const;
export const PLAIN_AGGREGATES = ["count", "avg", "max_value", "integral"] as const;

export interface Item {
  readonly sql: string;
  readonly term: Term;
  readonly aggregate?: (typeof HELD_AGGREGATES)[number] | (typeof PLAIN_AGGREGATES)[number];
  readonly maxAge?: bigint | undefined;
  readonly rollover?: number | undefined;
}

/** Includes `from`, and excludes `to`. */
export interface Span {
  readonly from: bigint;
  readonly to: bigint;
}

export const ALL_TIME: Span = { from: -(2n ** 63n), to: 2n ** 63n };

export function intersection(a: Span, b: Span): Span {
  const startsLater = a.from > b.from ? a : b;
  const endsEarlier = a.to < b.to ? a : b;
  return { from: startsLater.from, to: endsEarlier.to };
}

export interface Window extends Span {
  /** The time of the result's row. */
  readonly time: bigint | undefined;
}

export interface Windows {
  readonly sql: string;
  readonly list: readonly Window[];
  /** GROUP BY time(), which is no time range itself. */
  readonly isClock: boolean;
}

export const LAYOUTS = ["one device", "time", "level", "device", "tag sets", "one set", "tag groups"] as const;
export type Layout = (typeof LAYOUTS)[number];

export interface HeldQuery {
  readonly layout: Layout;
  readonly items: readonly Item[];
  readonly range: Span;
  /** A part of the range that WHERE excludes. */
  readonly hole: Span | undefined;
  readonly filter: Term | undefined;
  readonly windows: Windows | undefined;
  readonly descending: boolean;
  readonly page: { readonly limit: number; readonly offset: number } | undefined;
}

export function isHeldAggregate({ aggregate }: Item): boolean {
  return HELD_AGGREGATES.some((name) => name === aggregate);
}

/** True for an ordinary aggregate whose series are all inside locf. */
export function aggregatesLocf({ aggregate, term }: Item): boolean {
  return PLAIN_AGGREGATES.some((name) => name === aggregate) && term.uses.every(({ hasLocf }) => hasLocf);
}

/** True if the aggregate counts each value for as long as it holds. */
export function isWeighted(item: Item): boolean {
  return isHeldAggregate(item) || ((item.aggregate === "avg" || item.aggregate === "integral") && aggregatesLocf(item));
}

/** In these layouts, the machines are side by side in the rows of the result. */
export function joinsMachines(layout: Layout): boolean {
  return layout === "time" || layout === "level";
}
