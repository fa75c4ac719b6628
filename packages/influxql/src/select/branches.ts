/*
 * InfluxDB evaluates each call by itself, with its own range, fill and limit, and joins the results by series and time.
 * Calls for which it makes no difference share one SELECT here, which is called a branch.
 */

import { callOf, type SelectStatement, type Expression as Sql } from "@ringtide/sql";
import type { Call, Expression, Fill, Name } from "../ast.ts";
import { innermost, isTopOrBottom, namesOfTop, signatureOf, typeOfCall } from "./calls.ts";
import { type Clock, nanosPerTick, tickAt } from "./constants.ts";
import type { Interval } from "./dimensions.ts";
import { fillItems, orNumber } from "./fill.ts";
import { aggregateOf, argumentOf, PICKED_BY, TIME_OF, transformationOf } from "./functions.ts";
import type { Input } from "./input.ts";
import { type Range, startingEarlier, ticksIn } from "./time-range.ts";
import { item, type Order, type Parts, treeOver } from "./trees.ts";
import { cast, column, type Typed } from "./values.ts";

/** A statement for one measurement, with all that it inherits from outer statements. */
export interface Level {
  readonly input: Input;
  readonly order: Order;
  readonly clock: Clock;
  readonly range: Range;
  readonly interval: Interval | undefined;
  readonly fill: Fill;
  readonly limits: Pick<SelectStatement, "limit" | "offset">;
}

/** A call or a name that the selected expressions need. Its column in a branch has the name `id`. */
export interface Operand<Of extends Call | Name = Call | Name> {
  readonly id: string;
  readonly of: Of;
}

export interface Branch {
  readonly select: SelectStatement | undefined;
  /** How to read each operand from the branch's columns, by its id. */
  readonly values: ReadonlyMap<string, Sql>;
  /** True if `fill(previous)` has been applied to all its columns. */
  readonly isFilled: boolean;
}

/** A call, taken apart. */
interface Chain {
  readonly id: string;
  /** From the innermost to the outermost. */
  readonly transformations: readonly Call[];
  /** The aggregate or selector. Without one, the transformations take the points themselves. */
  readonly base: Call | undefined;
  readonly field: Typed;
  readonly fieldName: string;
}

export function branchesOf(operands: readonly Operand[], level: Level): readonly Branch[] {
  const names = operands.filter((one): one is Operand<Name> => one.of.kind === "name");
  const calls = operands.filter((one): one is Operand<Call> => one.of.kind === "call");
  if (calls.length === 0) return [pointsBranch(names, level)];
  const chains = calls.map((call) => chainOf(call, level.input)).filter(({ field }) => level.input.hasPoints(field));
  const isSelector = calls.length === 1 && signatureOf((calls[0] as Operand<Call>).of).kind === "selector";
  const counted = new Set(chains.flatMap(({ base, fieldName }) => (base?.name === "count" ? [fieldName] : [])));
  return Array.from(Map.groupBy(chains, (chain) => branchKey(chain, counted, level)).values(), (shared) => {
    const { transformations } = shared[0] as Chain;
    return transformations.length > 0 ? transformedBranch(shared, level) : baseBranch(shared, names, isSelector, level);
  });
}

function chainOf({ id, of }: Operand<Call>, input: Input): Chain {
  const transformations: Call[] = [];
  let inner: Expression = of;
  for (; inner.kind === "call" && signatureOf(inner).kind === "transformation"; inner = inner.inputs[0] as Expression)
    transformations.unshift(inner);
  const name = innermost(of).inputs[0] as Name;
  const base = inner.kind === "call" ? inner : undefined;
  return { id, transformations, base, field: input.operand(name), fieldName: name.name };
}

/** Chains with the same key share a branch. */
function branchKey(chain: Chain, counted: ReadonlySet<string>, { interval, fill, limits, range }: Level): string {
  const { id, transformations, base, fieldName } = chain;
  const isLimited = limits.limit !== undefined || limits.offset > 0;
  if (isPicked(chain) || base?.name === "integral" || (isLimited && transformations.length > 0)) return id;
  // A count is 0 in empty windows only if the series has the field. A limit counts only the rows of its own call.
  const hasOwnRows =
    interval !== undefined &&
    ((fill === "null" && counted.has(fieldName)) || (isLimited && (fill === "none" || range.from === undefined)));
  return JSON.stringify([base === undefined, transformations.length > 0, extraWindows(chain), hasOwnRows && fieldName]);
}

/** True if SQL has no aggregate for the call. */
function isPicked({ base, field }: Chain): boolean {
  if (base === undefined) return false;
  const ranksBooleans = field.type === "boolean" && (base.name === "min" || base.name === "max");
  return ranksBooleans || base.name === "distinct" || keepsPointTimes(base);
}

/** True for the selectors that return several points, with their own times even in windows. */
function keepsPointTimes(call: Call): boolean {
  return isTopOrBottom(call) || call.name === "sample";
}

/** Each transformation but `cumulative_sum` reads one more window, so that the first window of the range has a value. */
function extraWindows({ transformations }: Chain): number {
  return transformations.filter(({ name }) => name !== "cumulative_sum").length;
}

function columnsOf(operands: readonly { readonly id: string }[]): Map<string, Sql> {
  return new Map(operands.map(({ id }) => [id, column(id)]));
}

function pointsBranch(names: readonly Operand<Name>[], { input, range, limits }: Level): Branch {
  const typed = names.map(({ of }) => input.operand(of));
  const items = names.map(({ id }, at) => item((typed[at] as Typed).sql, id));
  const hasRows = typed.some((one) => input.hasPoints(one));
  const select = hasRows ? input.read(range, { items, ...limits, byTags: { keepsNullRows: true } }) : undefined;
  return { select, values: columnsOf(names), isFilled: false };
}

function transformedBranch(chains: readonly Chain[], level: Level): Branch {
  const { input, order, clock, interval, limits } = level;
  const [first] = chains as [Chain];
  const more = BigInt(extraWindows(first)) * (interval?.length ?? 0n);
  const range = startingEarlier(level.range, more, order.descending);
  const inner =
    first.base && baseBranch(chains, [], false, { ...level, range, limits: { limit: undefined, offset: 0 } });
  const options = { ...clock, interval: interval?.length, descending: order.descending };
  const items = chains.map(({ id, transformations, base, field }) => {
    let value: Typed = base ? { sql: inner?.values.get(id) as Sql, type: typeOfCall(base, field.type) } : field;
    for (const call of transformations)
      value = { sql: transformationOf(call, value, options), type: typeOfCall(call, field.type) };
    return item(value.sql, id);
  });
  const parts = { items, ...limits };
  const select =
    inner === undefined ? input.read(range, parts) : inner.select && treeOver([inner.select], order, parts);
  return { select, values: columnsOf(chains), isFilled: false };
}

/** A selector that stands alone gives the time of its point, and may give the point's other fields and tags. */
function baseBranch(
  chains: readonly Chain[],
  names: readonly Operand<Name>[],
  isSelector: boolean,
  level: Level,
): Branch {
  const { input, clock, range, interval, limits } = level;
  const [first] = chains as [Chain];
  const base = first.base as Call;
  const hasOwnTime = keepsPointTimes(base) || (isSelector && interval === undefined);
  const picks = isPicked(first) || names.length > 0 || (hasOwnTime && base.name === "percentile");
  const hasEmptyWindows = !keepsPointTimes(base) && base.name !== "distinct" && base.name !== "integral";
  const fill = hasEmptyWindows ? level.fill : "none";
  const startsAtZero = range.from === undefined || (base.name === "integral" && first.field.type === "float");
  const start = startsAtZero ? 0n : tickAt(range.from ?? 0n, clock);
  const columns = chains.map(({ id, base: call, field }) => ({
    id,
    sql: picks ? field.sql : aggregateOf(call as Call, field, interval === undefined ? "none" : fill, clock),
    type: typeOfCall(call as Call, field.type),
  }));
  const { values, items } = filledColumns(columns, interval === undefined ? "none" : fill);
  // The last window has no integral if its only point is at its start.
  const having = base.name === "integral" && callOf("not", [callOf("is null", [(columns[0] as Typed).sql])]);
  const rowTime: Sql = hasOwnTime
    ? callOf(TIME_OF[base.name] ?? "min_time", [first.field.sql])
    : { kind: "constant", value: { kind: "ticks", value: start } };
  const pick = picks && pickOf(base, names, hasOwnTime ? undefined : start, clock);
  const windows = interval && windowsOf(interval, fill, level);
  const parts: Parts = {
    items: [...items, ...names.map(({ id, of }) => item(input.operand(of).sql, id))],
    ...{ ...limits, ...windows, ...(having && { having }), fill: fillItems(fill) },
    byTags: { ...windows?.byTags, ...(pick ? { pick, keepsNullRows: true } : interval === undefined && { rowTime }) },
  };
  const driving = chains.map(({ field }) => field.sql);
  return {
    select: input.read(range, parts, driving),
    values: new Map([...values, ...columnsOf(names)]),
    isFilled: hasEmptyWindows && names.length === 0,
  };
}

/** `fill(linear)` cuts the fraction off the interpolated value, so integers are interpolated as floats. */
function filledColumns(
  columns: readonly (Typed & { readonly id: string })[],
  fill: Fill,
): Pick<Branch, "values"> & Pick<Parts, "items"> {
  const isCut = ({ type }: Typed) => fill === "linear" && type === "integer";
  const valueOfColumn = (one: (typeof columns)[number]) =>
    isCut(one) ? cast(column(one.id), "integer") : orNumber({ ...one, sql: column(one.id) }, fill, "window");
  return {
    items: columns.map((one) => item(isCut(one) ? cast(one.sql, "float") : one.sql, one.id)),
    values: new Map(columns.map((one) => [one.id, valueOfColumn(one)])),
  };
}

type RowPick = NonNullable<NonNullable<Parts["byTags"]>["pick"]>;

/** The deciding item is the first, and `names` follow it. */
function pickOf(call: Call, names: readonly Operand<Name>[], time: bigint | undefined, { now }: Clock): RowPick {
  const amount = Number(argumentOf(call) ?? (call.name === "distinct" ? Number.POSITIVE_INFINITY : 1));
  const per = namesOfTop(call).map(
    (name) => 1 + names.findIndex(({ of }) => of.name === name.name && of.cast === name.cast),
  );
  const seed = Number(BigInt.asIntN(32, now));
  return { item: 0, seed, by: PICKED_BY[call.name] as RowPick["by"], amount, per, ...(time !== undefined && { time }) };
}

function windowsOf(
  { length, offset }: Interval,
  fill: Fill,
  { clock, range }: Level,
): Pick<Parts, "groupByClock" | "byTags"> {
  const tick = nanosPerTick(clock);
  const emptyWindows = fill === "none" ? "none" : range.from === undefined ? "after the first point" : undefined;
  return {
    groupByClock: { interval: { months: 0, ticks: length / tick }, offset: offset / tick, zone: clock.zone ?? "UTC" },
    byTags: { windowRange: ticksIn(range, clock), ...(emptyWindows && { emptyWindows }) },
  };
}
