import { RingtideError } from "@ringtide/common";
import type { SelectItem, SelectStatement } from "@ringtide/sql";
import type { Call, Expression, Name } from "../ast.ts";
import { type Branch, branchesOf, type Level, type Operand } from "./branches.ts";
import { innermost, namesOfTop, operandsOf, signatureOf, typeOfCall } from "./calls.ts";
import { type Clock, nanosPerTick } from "./constants.ts";
import type { Interval } from "./dimensions.ts";
import { nameOf } from "./fields.ts";
import { fillItems, orNumber } from "./fill.ts";
import { argumentOf } from "./functions.ts";
import { type Input, measurementInput, subqueryInput } from "./input.ts";
import type { Query } from "./query.ts";
import { inBoth, type Range, startingEarlier, ticksIn } from "./time-range.ts";
import { item, type Order, treeOver } from "./trees.ts";
import { asType, cast, column, isNumeric, NULL, type Typed, typedOf } from "./values.ts";

/** What a subquery inherits. */
interface Outer {
  readonly query: Query;
  readonly order: Order;
  readonly range: Range;
  readonly interval: Interval | undefined;
}

/** Each branch of a statement reads its subqueries again, so nesting multiplies the reads. */
const MAX_BRANCHES = 256;
/** Translation cannot pause, and a wildcard repeats all columns in each subquery. */
const MAX_ALL_COLUMNS = 30_000;

/** Translates a statement for the measurements of one name. Returns undefined if it cannot have rows. */
export function translate(query: Query, measurement: string, clock: Clock): SelectStatement | undefined {
  return new Translation(query, measurement, clock).of(query, undefined);
}

/** Returns an earlier translation of the statement with the range and the condition of this run. See `keepTranslation`. */
export function withConditionOf(
  query: Query,
  measurement: string,
  earlier: SelectStatement,
  { now, precision }: Clock,
): SelectStatement | undefined {
  const { select, keys, interval } = query;
  const clock = { now, precision, zone: select.zone };
  const order = { keys, descending: earlier.descending };
  const range = endingNow(query.range, interval, clock);
  const input = measurementInput(query, query.measurements.get(measurement) ?? [], order, query.range, clock);
  const { tagCondition: _, alignByTags, ...parts } = earlier;
  const byTags = interval === undefined ? alignByTags : { ...alignByTags, windowRange: ticksIn(range, clock) };
  return input.read(range, { ...parts, ...(byTags && { byTags }) });
}

/** Windows without an upper bound end now. */
function endingNow({ from, to }: Range, interval: Interval | undefined, clock: Clock): Range {
  return { from, to: to ?? (interval && clock.now * nanosPerTick(clock)) };
}

/** The points that a statement may read. Transformations in subqueries do not extend them; only its own do. */
export function readableRange({ select, range, interval, fields }: Query): Range {
  const calls = fields.flatMap(({ expression }) => operandsOf(expression));
  const windows = calls.reduce((most, call) => Math.max(most, windowsBefore(call)), 0);
  return startingEarlier(range, BigInt(windows) * (interval?.length ?? 0n), select.descending === true);
}

function windowsBefore(call: Expression | undefined): number {
  if (call?.kind !== "call" || signatureOf(call).kind !== "transformation") return 0;
  return Math.max(call.name === "moving_average" ? Number(argumentOf(call)) : 1, windowsBefore(call.inputs[0]));
}

class Translation {
  readonly #top: Query;
  readonly #readable: Range;
  readonly #measurement: string;
  readonly #clock: Clock;
  #branches = 0;
  #columns = 0;

  constructor(top: Query, measurement: string, { now, precision }: Clock) {
    this.#top = top;
    this.#readable = readableRange(top);
    this.#measurement = measurement;
    this.#clock = { now, precision };
  }

  of(query: Query, outer: Outer | undefined): SelectStatement | undefined {
    const level = this.#levelOf(query, outer);
    if (level === undefined) return undefined;
    this.#countColumns(query);
    const operands = new Map<string, Operand>();
    const keys = new Map<Call | Name, string>();
    const operandOf = (of: Call | Name): Operand => {
      const key = keys.get(of) ?? keyOf(of, query);
      keys.set(of, key);
      const operand = operands.get(key) ?? { id: `#${operands.size}`, of };
      operands.set(key, operand);
      return operand;
    };
    for (const { expression } of query.fields)
      for (const one of operandsOf(expression) as (Call | Name)[])
        for (const of of [one, ...namesOfTop(one)]) operandOf(of);
    const branches = branchesOf([...operands.values()], level).filter(({ select }) => select !== undefined);
    if (branches.length === 0) return undefined;
    const values = new Map(branches.flatMap((branch) => [...branch.values]));
    const operand = (of: Call | Name): Typed => {
      const ofField = query.typeOf(of.kind === "name" ? of : (innermost(of).inputs[0] as Name));
      const type = of.kind === "name" ? ofField : typeOfCall(of, ofField);
      const sql = values.get(operandOf(of).id) ?? cast(NULL, type);
      return { sql: orNumber({ sql, type }, level.fill, "row"), type };
    };
    const typed = query.fields.map(({ expression }) => typedOf(expression, { operand, dividesIntegers: false }));
    const items =
      outer === undefined ? typed.map(({ sql }, at) => item(sql, `#${at}`)) : itemsFor(outer.query, query, typed);
    const selects = filled(branches, level);
    if (outer === undefined && selects.length === 1 && onlyRepeats(items, selects[0])) return selects[0];
    return treeOver(selects, level.order, { items, byTags: { keepsNullRows: true } });
  }

  #levelOf(query: Query, outer: Outer | undefined): Level | undefined {
    const { select } = query;
    const clock = { ...this.#clock, zone: select.zone };
    const order = {
      // The series of a subquery are consecutive within those of the outer statement.
      keys: [...new Set([...(outer?.order.keys ?? []), ...query.keys])],
      descending: outer?.order.descending ?? select.descending === true,
    };
    const interval = query.interval ?? outer?.interval;
    const range = endingNow(outer === undefined ? query.range : inBoth(query.range, outer.range), interval, clock);
    const input = this.#inputOf(query, { order, interval }, clock);
    const limits = { limit: select.limit > 0 ? select.limit : undefined, offset: select.offset };
    const fill = outer !== undefined && select.fill === "null" ? "none" : select.fill;
    return input && { input: this.#counted(input), order, clock, range, interval, fill, limits };
  }

  #inputOf(query: Query, passed: Pick<Outer, "order" | "interval">, clock: Clock): Input | undefined {
    const found = query.measurements.get(this.#measurement);
    if (query.subqueries.length === 0)
      return found && measurementInput(query, found, passed.order, this.#readable, clock);
    const treesIn = (range: Range) =>
      query.subqueries.flatMap((one) => this.of(one, { ...passed, query, range }) ?? []);
    return subqueryInput(query, treesIn, passed.order, query === this.#top && isTableOfSeries(query));
  }

  #countColumns({ fields }: Query): void {
    this.#columns += fields.length;
    if (this.#columns <= MAX_ALL_COLUMNS) return;
    throw new RingtideError(
      "QUERY_TOO_LARGE",
      `the statement and its subqueries read more than ${MAX_ALL_COLUMNS} columns: name the fields that you need`,
    );
  }

  #counted(input: Input): Input {
    const read: Input["read"] = (...asked) => {
      if (++this.#branches <= MAX_BRANCHES) return input.read(...asked);
      throw new RingtideError(
        "QUERY_TOO_LARGE",
        `the statement needs more than ${MAX_BRANCHES} separate reads: select fewer functions, or use fewer subqueries`,
      );
    };
    return { ...input, read };
  }
}

/** True for plain rows over one subquery that aggregates without windows. They come series by series, not by time. */
function isTableOfSeries({ fields, subqueries: [only, ...others] }: Query): boolean {
  const callsIn = (some: Query["fields"]) =>
    some.flatMap(({ expression }) => operandsOf(expression)).filter((operand) => operand.kind === "call");
  if (only === undefined || others.length > 0 || only.interval !== undefined || callsIn(fields).length > 0)
    return false;
  return callsIn(only.fields).some((call) => signatureOf(call).kind !== "transformation");
}

/** Returns a key that is equal for the same call or name, wherever it stands. `max(a)` and `max(a::field)` are one call. */
function keyOf(expression: Expression, query: Query): string {
  return JSON.stringify(expression, (name, value: unknown) => {
    if (name === "place" || name === "isExpanded") return undefined;
    if (name !== "inputs") return typeof value === "bigint" ? String(value) : value;
    return (value as Call["inputs"]).map((one) => (one.kind === "name" ? [one.name, query.typeOf(one)] : one));
  });
}

/** `previous` also fills the places where one call has a row and another has none. */
function filled(branches: readonly Branch[], { fill, order }: Level): readonly SelectStatement[] {
  const selects = branches.flatMap(({ select }) => select ?? []);
  const isComplete = branches.length === 1 && branches[0]?.isFilled === true;
  if (isComplete || fill !== "previous") return selects;
  const items = branches.flatMap(({ values }) => Array.from(values.keys(), (id) => item(column(id), id)));
  return [treeOver(selects, order, { items, fill: fillItems(fill) })];
}

/** True if the items are just the columns of the SELECT, in its order. Most panels then need no second SELECT. */
function onlyRepeats(items: readonly SelectItem[], select: SelectStatement | undefined): boolean {
  const isColumn = ({ expression }: SelectItem, at: number) =>
    expression.kind === "series" && expression.path.text === select?.items[at]?.alias;
  return items.length === select?.items.length && items.every(isColumn);
}

/** Names the columns of a subquery, and gives them the types that they have in the outer statement. */
function itemsFor(outer: Query, { fields, select }: Query, typed: readonly Typed[]): readonly SelectItem[] {
  const firsts = Map.groupBy(fields.keys(), (at) => nameOf(fields[at] as Query["fields"][number]));
  return Array.from(firsts, ([name, [at = 0]]) => {
    const own = typed[at] as Typed;
    const type = outer.typeOf({ kind: "name", name, place: select.place });
    // Arithmetic gives DOUBLE, and the series of different subqueries may have different widths.
    const needsCast = isNumeric(type) && own.type === type && (own.sql.kind === "call" || outer.subqueries.length > 1);
    return item(needsCast ? cast(own.sql, type) : asType(own, type), name);
  });
}
