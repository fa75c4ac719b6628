/* A SELECT as the binder passes it to the planner: each choice of the syntax and of the dialect's schema lookups is made. */

import type { TimeRange } from "@ringtide/engine";
import {
  type AlignByTags,
  DEVICE_KEY,
  type Expression,
  type GroupByClock,
  type GroupByTime,
  LEVEL_KEY,
  type SelectClauses,
  type Subqueries,
  type TypeName,
} from "@ringtide/sql";
import type { Predicate } from "./predicate.ts";
import { ALL_TIMES, intersectRanges } from "./ranges.ts";
import type { TimeShift } from "./time-shift.ts";
import type { WindowSpec } from "./window-spec.ts";

/** Its `where` lacks the bounds of the time and the condition on tags, which are `parameters`. */
export interface BoundSelect extends SelectClauses {
  readonly input: SeriesInput | SubqueryInput | FieldsInput | OperandsInput;
  readonly partitionBy: readonly PartitionBy[];
  readonly shape: Shape;
  readonly setRules: SetRules;
  readonly timeWindows: RangeWindows | ClockWindows | undefined;
  /** True for `WHERE time = T` without another condition. */
  readonly isSingleTime: boolean;
  /** A path without series gives an empty column, instead of an error. */
  readonly keepsMissing: boolean;
  readonly parameters: SelectParameters;
  /** Set if several queries read the operands. They then take the place of `input`. */
  readonly split?: Split | undefined;
}

/**
 * The literals that do not shape a plan, and the times that the binder has looked up. Statements that differ only in
 * these have the same steps. LIMIT, intervals and path patterns are no parameters.
 */
export interface SelectParameters {
  /** The bounds that WHERE puts on the time with AND. Undefined if there are none. */
  readonly range: TimeRange | undefined;
  /** Chooses the series. Its `series` are tag keys. */
  readonly tagCondition: Predicate | undefined;
  /** The range of `RangeWindows`, as written. */
  readonly windowEnds: { readonly start: bigint; readonly end: bigint } | undefined;
  /** Where `ClockWindows` start if WHERE has no lower bound. Undefined if there is no point. */
  readonly firstPoint?: bigint | undefined;
  /** Where a statement without any time range ends, instead of now. Values hold at this instant, but for no time. */
  readonly lastPoint?: bigint | undefined;
  /** The ticks that each `rate` divides by if WHERE has no lower bound. See `operators/held/rate-spans.ts`. */
  readonly rateSpans?: ReadonlyMap<string, number> | undefined;
  /** The earlier windows in which FILL searches for values, in place of `timeWindows`. */
  readonly windows?: WindowSpec | undefined;
}

export interface SeriesInput {
  readonly of: "series";
  /** The patterns of FROM. */
  readonly from: readonly string[];
  /** If set, a wildcard for the measurement matches only series of these types. */
  readonly wildcardTypes?: readonly TypeName[] | undefined;
  /** The series that are not read because of their type. See `PathTags`. */
  readonly skipped?: ReadonlySet<string> | undefined;
  /** Paths without wildcards that select all series below them. See `DialectRules.selectsBelow`. */
  readonly parentPaths?: ReadonlySet<string> | undefined;
  /** The binder's guess that no device lies below those of FROM. A plan that relies on it may throw `NestedDevices`. */
  readonly assumesFlat?: true | undefined;
  /** The name of a virtual BOOLEAN series that has a point wherever any series of its device has one. */
  readonly rowMarker?: string | undefined;
}

/** `FROM (SELECT …)`. The statement's series name the columns of the subquery. */
interface SubqueryInput {
  readonly of: "subquery";
  readonly select: BoundSelect;
}

/** The subqueries of InfluxQL, which have the shape `sets`. The statement's series name their fields and tags. */
interface FieldsInput extends Subqueries<BoundSelect> {
  readonly of: "fields";
}

/** The input of `Split.outer`, whose series name the operands that the parts read. */
interface OperandsInput {
  readonly of: "operands";
}

export type PartitionBy =
  | { readonly by: "device" }
  | { readonly by: "tag"; readonly key: string }
  | { readonly by: "level"; readonly levels: readonly number[] };

/**
 * How the partitions appear in the result.
 *
 * - `columns`: each series or level has its own column, and there is one row per time.
 * - `pivot`: the rows of GROUP BY TAGS, one per time and tag group.
 * - `devices`: the rows of one device after another.
 * - `sets`: the rows of one tag set after another. LIMIT counts in each, and SLIMIT counts the sets.
 */
type Shape = "columns" | "pivot" | "devices" | "sets";

/** The options of the shape `sets`. */
export type SetRules = Omit<AlignByTags<never, Expression>, "keys" | "subqueries">;

/** GROUP BY ([start, end), …). */
export interface RangeWindows extends Omit<GroupByTime, "start" | "end"> {
  readonly kind: "range";
}

/** GROUP BY time(…). */
interface ClockWindows extends GroupByClock {
  readonly kind: "clock";
}

/** The queries that read the operands of a statement, and the clauses that compute its result from them. */
export interface Split {
  readonly parts: readonly SplitPart[];
  /** It has neither windows nor a condition. */
  readonly outer: BoundSelect;
  readonly operands: ReadonlyMap<string, OperandPlace>;
  /** The names of the keys of value groups, which are the first items of every part. */
  readonly valueKeys: readonly string[];
  /** True if a partition has no rows where it has no points, although its counts are 0 there. */
  readonly isSparse: boolean;
  /** True if a row of a value group depends on the group's other windows. The group then has a row in every window. */
  readonly followsGroups: boolean;
}

export interface SplitPart {
  readonly select: BoundSelect;
  readonly shift?: TimeShift | undefined;
  /** True if the part has a row for each device of a group, and the join adds up their values. */
  readonly addsDevices?: boolean;
}

/** An item of one part of a split query. A key of value groups is in all parts. */
export interface OperandPlace {
  readonly input: number | undefined;
  readonly item: number;
}

const NO_SERIES_INPUT: SeriesInput = { of: "series", from: [] };

/** Returns an input without patterns for a query over the results of others. */
export function seriesInputOf({ input }: Pick<BoundSelect, "input">): SeriesInput {
  return input.of === "series" ? input : NO_SERIES_INPUT;
}

/** True for the outer query of a SQL subquery or of a split. */
export function readsResults({ input }: BoundSelect): boolean {
  return input.of === "subquery" || input.of === "operands";
}

export function subqueryOf({ input }: BoundSelect): BoundSelect | undefined {
  return input.of === "subquery" ? input.select : undefined;
}

/** Returns the names of the Device, Level or tag columns that precede the items of a result. */
export function keyNamesOf({ shape, partitionBy }: BoundSelect): readonly string[] {
  return shape === "columns" ? [] : partitionBy.map(keyNameOf);
}

function keyNameOf(partition: PartitionBy): string {
  if (partition.by === "tag") return partition.key;
  return partition.by === "device" ? DEVICE_KEY : LEVEL_KEY;
}

export function partitionLevelsOf({ partitionBy }: BoundSelect): readonly number[] | undefined {
  return partitionBy.find((partition) => partition.by === "level")?.levels;
}

/** GROUP BY TAGS is planned as one level, within which replicas name the series by their tag values. */
const ONE_LEVEL: readonly number[] = [0];

/** Returns the levels by which the columns of several devices are combined. */
export function columnLevelsOf(select: BoundSelect): readonly number[] | undefined {
  if (readsResults(select)) return undefined;
  if (select.shape === "pivot") return ONE_LEVEL;
  return select.shape === "columns" ? partitionLevelsOf(select) : undefined;
}

export function isPartitionedByDevice({ partitionBy }: BoundSelect): boolean {
  return partitionBy.some(({ by }) => by === "device");
}

export function withParameters(select: BoundSelect, parameters: Partial<SelectParameters>): BoundSelect {
  return { ...select, parameters: { ...select.parameters, ...parameters } };
}

/** Returns a query that also requires the time to be in the range. */
export function narrowedTo(select: BoundSelect, bounds: TimeRange): BoundSelect {
  const range = intersectRanges(select.parameters.range ?? ALL_TIMES, bounds);
  return { ...withParameters(select, { range }), isSingleTime: false };
}

/** Returns a query whose only condition, apart from that on tags, is the range. */
export function overRange(select: BoundSelect, range: TimeRange): BoundSelect {
  return { ...withParameters(select, { range }), where: undefined, isSingleTime: false };
}

/** The clauses of a query that only selects. */
export const NO_CLAUSES = {
  last: false,
  where: undefined,
  fill: [],
  descending: false,
  limit: undefined,
  offset: 0,
  partitionBy: [],
  shape: "columns",
  setRules: {},
  timeWindows: undefined,
  isSingleTime: false,
  keepsMissing: false,
  parameters: { range: undefined, tagCondition: undefined, windowEnds: undefined },
} as const satisfies Omit<BoundSelect, "input" | "items">;

/** Removes the clauses that apply to the rows of the result. */
export function withoutRowClauses(select: BoundSelect): BoundSelect {
  const { having, withoutNull, orderBy, columnLimit, columnOffset, ...rest } = select;
  return { ...rest, fill: [], descending: false, offset: 0, limit: undefined };
}
