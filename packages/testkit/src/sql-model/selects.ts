import { PathPattern, splitPath } from "@ringtide/common";
import { type Call, callsIn, type Expression, isAggregate, type SelectStatement } from "@ringtide/sql";
import { type Aggregate, aggregateRows, type Place } from "./aggregate-rows.ts";
import { columnOf, expand, type Operand } from "./expand.ts";
import { type Cell, type Row, valueIn } from "./expressions.ts";
import { isChosen } from "./random-tags.ts";
import { looksAround, withSeriesColumns } from "./series-columns.ts";
import { SERIES_RULES } from "./series-functions.ts";
import { Unspecified } from "./sets/unspecified.ts";

/** A series with its points keyed by time. */
export interface Series {
  readonly path: string;
  readonly device: string;
  readonly measurement: string;
  readonly type: Cell["type"];
  /** `measurement` is the alias of another series. Wildcards do not find it. */
  readonly isAlias?: true;
  readonly tags?: ReadonlyMap<string, string> | undefined;
  readonly points: ReadonlyMap<bigint, NonNullable<Cell["value"]>>;
}

export interface Answer {
  /** The column names. A computed column has undefined. */
  readonly names: readonly (string | undefined)[];
  /** The index of the select item of each column. */
  readonly items: readonly number[];
  readonly rows: readonly { readonly time: bigint | undefined; readonly cells: readonly Cell[] }[];
}

/** A source of result rows: series that are joined by time, or those of one device. */
interface Part {
  readonly device: string | undefined;
  /** Keyed by the names used in the columns. */
  readonly series: ReadonlyMap<string, Series>;
  /** Keyed by the same names, including series that only other devices have. */
  readonly types: ReadonlyMap<string, Cell["type"]>;
  readonly passes: (row: Row) => boolean;
  /** The series that the condition reads. */
  readonly filters: readonly string[];
  /** Series that give the part rows even if no column reads them, because the match lacks another operand. */
  readonly selected?: readonly string[];
}

/** A column of the result, and the aggregates that it is computed from. */
interface Column {
  readonly name: string | undefined;
  readonly item: number;
  readonly scope: string | undefined;
  readonly expression: Expression;
}

/**
 * In Ringtide's SQL, a series belongs to its *match*, which is the path that FROM stands for. The statement is evaluated
 * for each scope by itself: for each match, or with LEVEL for each level. IoTDB and ALIGN BY DEVICE have no scopes.
 */
interface Source {
  readonly find: Find;
  readonly partsOf: (match: string | undefined) => readonly Part[];
}

interface MatchedAggregate extends Aggregate {
  /** The match of each list of inputs. */
  readonly matches: readonly (string | undefined)[];
}

/**
 * The answer to a SELECT without the clauses that work on the rows of the result. It is computed row by row with plain
 * values. This model is slow, and shares only the syntax tree with the code under test.
 */
export function answerTo(statement: SelectStatement, all: readonly Series[], place: Place): Answer {
  const sorted = all.toSorted((a, b) => (a.path < b.path ? -1 : 1));
  const source = statement.alignByDevice ? byDevice(statement, sorted) : sideBySide(statement, sorted, place.isIotdb);
  const { find, partsOf } = source;
  const aggregatesByCall = new Map<Call, readonly MatchedAggregate[]>();
  for (const call of [...statement.items.map(({ expression }) => expression), statement.having].flatMap(aggregatesIn))
    aggregatesByCall.set(call, aggregatesOf(call, find, statement.groupByLevels));
  const operandsOf = (part: Expression): readonly Operand[] | undefined =>
    part.kind === "series" ? find(part.path.text) : part.kind === "call" ? aggregatesByCall.get(part) : undefined;
  const columns = statement.items.flatMap(({ expression }, item) =>
    expand(expression, operandsOf).map((one): Column => ({ ...one, name: nameOf(one.expression), item })),
  );
  if (columns.length === 0 || partsOf(undefined).length === 0) return { names: [], items: [], rows: [] };
  const written = statement.groupByRows?.decider;
  // The expression resolves to a single column.
  const decider = written && expand(written, operandsOf)[0]?.expression;
  const aggregates = [...aggregatesByCall.values()].flat();
  const isByLevel = statement.groupByLevels !== undefined && matchesOf(statement, find).size > 1;
  const scopes = new Set(columns.flatMap(({ scope }) => scope ?? []));
  const results = (scopes.size === 0 ? [undefined] : [...scopes]).flatMap((scope) => {
    const isOwn = (one: Pick<Operand, "scope">) => one.scope === undefined || one.scope === scope;
    const conditions = conditionsOf(statement.having, (part) => operandsOf(part)?.filter(isOwn), scope);
    const chosen = { ...statement, conditions, decider };
    const own = [...new Map(aggregates.filter(isOwn).map((one) => [one.name, one])).values()];
    const inputs = isByLevel
      ? [computedByMatch(own, source, place)]
      : partsOf(own[0]?.matches[0] ?? scope).map((part) => ({ part, aggregates: own }));
    return inputs.map((input) => rowsOf(input.part, columns.filter(isOwn), input.aggregates, chosen, place));
  });
  const names = columns.map(({ name }) => name?.replace(NO_ALIAS, ""));
  return {
    names: [...(statement.alignByDevice ? ["Device"] : []), ...names],
    items: columns.map(({ item }) => item),
    rows: scopes.size > 1 ? mergedByTime(results, columns, place) : results.flatMap(({ rows }) => rows),
  };
}

function aggregatesIn(expression: Expression | undefined): readonly Call[] {
  if (expression?.kind !== "call") return [];
  return isAggregate(expression.function) ? [expression] : expression.inputs.flatMap(aggregatesIn);
}

const NULL: Expression = { kind: "constant", value: { kind: "null" } };

/** HAVING, for each combination of its aggregates. In a scope, an aggregate without series is null. */
function conditionsOf(
  having: Expression | undefined,
  operandsOf: (part: Expression) => readonly Operand[] | undefined,
  scope: string | undefined,
): readonly Expression[] {
  const withNulls = (part: Expression): Expression => {
    if (scope === undefined || part.kind !== "call") return part;
    const operands = operandsOf(part);
    if (operands !== undefined) return operands.length === 0 ? NULL : part;
    const inputs = part.inputs.map(withNulls);
    return part.function in SERIES_RULES && inputs[0] === NULL ? NULL : { ...part, inputs };
  };
  return having === undefined ? [] : expand(withNulls(having), operandsOf).map(({ expression }) => expression);
}

/** Evaluates the inputs of a level's aggregates in the rows of their own match. Each becomes a series. */
function computedByMatch(
  aggregates: readonly MatchedAggregate[],
  { partsOf }: Source,
  { clock }: Place,
): { readonly part: Part; readonly aggregates: readonly Aggregate[] } {
  const lists = aggregates.flatMap(({ inputs, matches }) => inputs.map((list, at) => ({ list, match: matches[at] })));
  const series = new Map<string, Series>();
  const columns = new Map<readonly Expression[], readonly Expression[]>();
  const end = clock?.at(-1)?.stop;
  for (const [match, own] of Map.groupBy(lists, (one) => one.match)) {
    const [part] = partsOf(match) as [Part];
    const written = own.flatMap(({ list }) => list);
    const names = written.flatMap(seriesTexts);
    const read = readRows(part, names).filter(({ time }) => end === undefined || time < end);
    const { rows, expressions } = withSeriesColumns(written, read);
    const blank = blankCells(written, rowAt(0n, part, names));
    const added = (input: Expression): Expression => {
      const at = written.indexOf(input);
      const values = rows.map((row) => [row.time, valueIn(expressions[at] as Expression, row).value] as const);
      const points = new Map(values.flatMap(([time, value]) => (value === null ? [] : [[time, value] as const])));
      const path = `#input ${series.size}`;
      series.set(path, { path, device: "", measurement: "", type: (blank[at] as Cell).type, points });
      return columnOf(path);
    };
    for (const { list } of own) columns.set(list, list.map(added));
  }
  const types = new Map(Array.from(series, ([path, { type }]) => [path, type]));
  return {
    part: { device: undefined, series, types, passes: () => true, filters: [] },
    aggregates: aggregates.map((one) => ({ ...one, inputs: one.inputs.map((list) => columns.get(list) ?? []) })),
  };
}

/** Nulls with the types of the expressions. */
function blankCells(written: readonly Expression[], sample: Row): readonly Cell[] {
  const { rows, expressions } = withSeriesColumns(written, [sample]);
  return expressions.map((expression) => ({ type: valueIn(expression, rows[0] as Row).type, value: null }));
}

const MISSING: Cell = { type: "TEXT", value: null };

interface PartResult extends Pick<Answer, "rows"> {
  readonly columns: readonly Column[];
  /** The cells in a row that only other scopes have. */
  readonly blank: () => readonly Cell[];
}

function mergedByTime(results: readonly PartResult[], columns: readonly Column[], { side }: Place): Answer["rows"] {
  const merged = new Map<string, { readonly time: bigint | undefined; readonly cells: Map<Column, Cell> }>();
  // Overlapping windows of months can have the same time.
  for (const result of results)
    for (const [time, same] of Map.groupBy(result.rows, (row) => row.time))
      for (const [number, { cells }] of same.entries()) {
        const row = merged.get(`${time} ${number}`) ?? { time, cells: new Map() };
        merged.set(`${time} ${number}`, row);
        for (const [at, column] of result.columns.entries()) row.cells.set(column, cells[at] as Cell);
      }
  if (merged.size === 0) return [];
  const blank = new Map(results.flatMap((result) => result.blank().map((cell, at) => [result.columns[at], cell])));
  const sign = side === "before" ? -1 : 1;
  return Array.from(merged.values())
    .sort((a, b) => sign * Number((a.time ?? 0n) - (b.time ?? 0n)))
    .map(({ time, cells }) => ({ time, cells: columns.map((one) => cells.get(one) ?? blank.get(one) ?? MISSING) }));
}

function matchesOf(statement: SelectStatement, find: Find): ReadonlySet<string | undefined> {
  return new Set(readTexts(statement).flatMap((text) => find(text).map(({ scope }) => scope)));
}

/** True if a clause or function needs one sequence of rows, but each of several devices has its own. */
export function needsOneDevice(statement: SelectStatement, all: readonly Series[]): boolean {
  const { items, having, groupByRows, alignByDevice } = statement;
  const calls = [...items.map(({ expression }) => expression), ...(having ? [having] : [])].flatMap(callsIn);
  const seesAllRows = ({ function: name, parameters }: Call) =>
    name === "count_time" || (name === "count_if" && parameters?.get("ignoreNull")?.toLowerCase() === "false");
  if (alignByDevice || (groupByRows === undefined && !calls.some(seesAllRows))) return false;
  const matches = matchesOf(statement, sideBySide(statement, all, false).find);
  return new Set(Array.from(matches, pathOfMatch)).size > 1;
}

/**
 * True if a name without wildcards matches no series below any FROM path, so the query is rejected. With ALIGN BY
 * DEVICE, one matching name is enough.
 */
export function namesNothing(statement: SelectStatement, all: readonly Series[]): boolean {
  const { from, where, alignByDevice } = statement;
  const read = readTexts(statement);
  const isMissing = (text: string) =>
    [...(isFull(text) ? [] : from.map((path) => path.text)), text].every((name) => !name.includes("*")) &&
    from.every((path) => matching(all, path.text, text).length === 0);
  return alignByDevice ? read.every(isMissing) : [...read, ...textsIn(where)].some(isMissing);
}

type Find = (text: string) => readonly Operand[];

function readTexts({ items, having, groupByRows }: SelectStatement): readonly string[] {
  return [...items.map(({ expression }) => expression), having, groupByRows?.decider].flatMap(textsIn);
}

function sideBySide(statement: SelectStatement, all: readonly Series[], isIotdb: boolean): Source {
  const { from, where, tagCondition } = statement;
  const chosen = all.filter((one) => isChosen(tagCondition, one));
  const among = (some: readonly Series[], text: string) =>
    from.flatMap(({ text: path }, prefix) =>
      matching(some, path, text).map((one) => {
        // Two FROM paths that match the same device are two matches.
        const scope = isIotdb || isFull(text) ? undefined : `${matchOf(one, path, text)} ${prefix}`;
        return { prefix, scope, name: one.path, device: one.device };
      }),
    );
  const find = once((text) => among(chosen, text));
  // A condition on values also reads the other series of the chosen devices, and its full paths.
  const devices = new Set(readTexts(statement).flatMap((text) => find(text).map(({ device }) => device)));
  const compared = all.filter((one) => devices.has(one.device) || isChosen(tagCondition, one));
  const byMatch = once((text) => Map.groupBy(among(isFull(text) ? all : compared, text), ({ scope }) => scope));
  const series = new Map(all.map((one) => [one.path, one]));
  const types = new Map(all.map(({ path, type }) => [path, type]));
  const selectedByMatch = Map.groupBy(
    readTexts(statement).flatMap((text) => find(text)),
    ({ scope }) => scope,
  );
  const partsOf = (match: string | undefined): readonly Part[] => {
    const names = once((text) => [
      ...new Set(
        byMatch(text)
          .get(isFull(text) ? undefined : match)
          ?.map(({ name }) => name),
      ),
    ]);
    const passes = (row: Row) => where === undefined || holds(where, row, names);
    const selected = match === undefined ? [] : (selectedByMatch.get(match) ?? []).map(({ name }) => name);
    return [{ device: undefined, series, types, passes, filters: textsIn(where).flatMap(names), selected }];
  };
  return { partsOf, find };
}

function pathOfMatch(match: string | undefined): string | undefined {
  return match?.replace(/ \d+$/, "");
}

/** The longest path that `from` stands for if `text` finds the series. */
function matchOf({ path, device }: Series, from: string, text: string): string {
  if (text !== "*") return device;
  const pattern = patternOf(`${from}.s`);
  const nodes = nodesOf(path);
  const length = nodes.findLastIndex((_, at) => at > 0 && pattern.matches([...nodes.slice(0, at), "s"]));
  return nodes.slice(0, length).join(".");
}

/** Marks a name that a wildcard matched. On devices where that name is an alias, the column has no values. */
const NO_ALIAS = "\0";

function namesOf({ measurement, isAlias }: Series): readonly string[] {
  return isAlias === true ? [measurement] : [measurement, measurement + NO_ALIAS];
}

/** Marks a name in WHERE, which reads the device's series whatever its tags. */
const COMPARED = "\x01";

function byDevice(statement: SelectStatement, all: readonly Series[]): Source {
  const { from, where, tagCondition } = statement;
  const ofDevices = Map.groupBy(all, ({ device }) => device);
  const inDeviceOrder = [...ofDevices.keys()].sort().flatMap((device) => ofDevices.get(device) ?? []);
  const matched = once((text) => from.flatMap(({ text: path }) => matching(inDeviceOrder, path, text)));
  const found = once((text) => matched(text).filter((one) => isChosen(tagCondition, one)));
  const find: Find = once((text) => {
    const names = new Set(found(text).map(({ measurement }) => (text === "*" ? measurement + NO_ALIAS : measurement)));
    // A measurement that no device has still gets a column.
    if (names.size === 0 && text !== "*") names.add(text);
    return Array.from(names, (name) => ({ prefix: 0, name }));
  });
  const read = readTexts(statement);
  const selected = read.flatMap((text) => found(text));
  const devices = [...new Set(selected.map(({ device }) => device))].sort();
  const types = new Map(
    all.flatMap((one) => [...namesOf(one), one.measurement + COMPARED].map((name) => [name, one.type] as const)),
  );
  const passes = (row: Row) => where === undefined || holds(where, row, (text) => [text + COMPARED]);
  const filters = textsIn(where).map((text) => text + COMPARED);
  const compared = new Set(textsIn(where).flatMap(matched));
  // The item `*` also finds nested devices. Other items do not read those, unless FROM matches them.
  const named = new Set(read.flatMap((text) => (text === "*" ? [] : found(text))));
  const parts = devices.map((device): Part => {
    const own = ofDevices.get(device) ?? [];
    const chosen = own.filter((one) => isChosen(tagCondition, one));
    const series = new Map(chosen.flatMap((one) => namesOf(one).map((name) => [name, one] as const)));
    for (const one of own) if (compared.has(one)) series.set(one.measurement + COMPARED, one);
    for (const one of own) if (!named.has(one)) series.delete(one.measurement);
    return { device, series, types, passes, filters };
  });
  return { partsOf: () => parts, find };
}

function textsIn(where: Expression | undefined): readonly string[] {
  return where === undefined ? [] : seriesTexts(where);
}

function isFull(path: string): boolean {
  return path.startsWith("root.");
}

export function matching(all: readonly Series[], prefix: string, text: string): readonly Series[] {
  const pattern = new PathPattern(isFull(text) ? text : `${prefix}.${text}`);
  // Comparing the end first is faster.
  const named = text.includes("*") ? all : all.filter(({ path }) => path.endsWith(text));
  return named.filter(
    ({ path, isAlias }) => pattern.matches(nodesOf(path)) && (isAlias !== true || !text.endsWith("*")),
  );
}

const nodesOf = once(splitPath);
const patternOf = once((text) => new PathPattern(text));

/** Memoizes a function of a string. */
function once<T>(answer: (text: string) => T): (text: string) => T {
  const known = new Map<string, T>();
  return (text) => {
    const found = known.get(text) ?? answer(text);
    known.set(text, found);
    return found;
  };
}

export function seriesTexts(expression: Expression): readonly string[] {
  if (expression.kind === "series") return [expression.path.text];
  return expression.kind === "call" ? expression.inputs.flatMap(seriesTexts) : [];
}

/** The name of a column that is a series or an aggregate of one. */
function nameOf(expression: Expression): string | undefined {
  return expression.kind === "series" && !expression.path.text.startsWith("#") ? expression.path.text : undefined;
}

/** Expands a call into aggregates: one for each combination of its series, or for each name by level. */
function aggregatesOf(call: Call, find: Find, levels: readonly number[] | undefined): readonly MatchedAggregate[] {
  const [input] = call.inputs;
  const isPlain = input?.kind === "series" && call.inputs.length === 1 && call.parameters === undefined;
  const all = expand(call, (part) => (part.kind === "series" ? find(part.path.text) : undefined));
  if (call.function === "count_time") {
    const inputs = all.flatMap(({ expression: one }) => (one.kind === "call" ? one.inputs : []));
    const name = isPlain ? `count_time(${input.path.text})` : `#${JSON.stringify(call, plainJson)}`;
    const scope = all[0]?.scope;
    return inputs.length === 0 ? [] : [{ call, prefix: 0, name, scope, inputs: [inputs], matches: [scope] }];
  }
  const found = all.map(({ expression: one, prefix, scope }): MatchedAggregate => {
    const inputs = one.kind === "call" ? one.inputs : [];
    const [series] = seriesTexts(one);
    const name = isPlain ? `${call.function}(${series})` : `#${JSON.stringify(one, plainJson)}`;
    return { call, inputs: [inputs], matches: [scope], name, prefix, scope };
  });
  if (levels === undefined) return found;
  const seriesOf = ({ inputs }: Aggregate) => (inputs[0] ?? []).flatMap(seriesTexts)[0] ?? "";
  const joined = Map.groupBy(found, (one) => atLevel(seriesOf(one), levels));
  // `count(*)` and `count(s)` have columns with the same name, but different series where `s` is an alias.
  const mark = seriesTexts(call).some((text) => text.endsWith("*")) ? NO_ALIAS : "";
  return Array.from(joined, ([path, same]) => {
    const bySeries = Map.groupBy(same, (one) => one.inputs.flat().flatMap(seriesTexts).join());
    const distinct = Array.from(bySeries.values(), withLongestMatch);
    const match = pathOfMatch(withLongestMatch(distinct).scope);
    return {
      call,
      prefix: 0,
      scope: match && atLevel(`${match}.s`, levels),
      name: isPlain ? `${call.function}(${path})${mark}` : `#${path}${JSON.stringify(call, plainJson)}`,
      inputs: distinct.flatMap(({ inputs }) => inputs),
      matches: distinct.flatMap(({ matches }) => matches),
    };
  });
}

function withLongestMatch(aggregates: readonly MatchedAggregate[]): MatchedAggregate {
  const lengthOf = ({ scope }: MatchedAggregate): number => nodesOf(pathOfMatch(scope) ?? "root").length;
  return aggregates.reduce((longest, one) => (lengthOf(one) > lengthOf(longest) ? one : longest));
}

function plainJson(_: string, value: unknown): unknown {
  return typeof value === "bigint" ? `${value}n` : value instanceof Map ? [...value] : value;
}

function atLevel(path: string, levels: readonly number[]): string {
  const nodes = nodesOf(path);
  return nodes.map((node, at) => (at === 0 || levels.includes(at) || at === nodes.length - 1 ? node : "*")).join(".");
}

interface Chosen extends SelectStatement {
  /** HAVING, for each combination of series. */
  readonly conditions: readonly Expression[];
  readonly decider: Expression | undefined;
}

function rowsOf(
  part: Part,
  columns: readonly Column[],
  aggregates: readonly Aggregate[],
  statement: Chosen,
  place: Place,
): PartResult {
  const { decider, conditions, groupBy, groupByRows } = statement;
  const isAggregated = aggregates.length > 0;
  const read = isAggregated ? aggregates.flatMap(({ inputs }) => inputs.flat()) : columns.map((one) => one.expression);
  const names = [...new Set([...read.flatMap(seriesTexts), ...textsIn(decider)])];
  const rows = readRows(part, names);
  const textsOf = ({ inputs }: Aggregate) => inputs.flat().flatMap(seriesTexts);
  const has = (one: Aggregate) => textsOf(one).some((name) => part.series.has(name));
  if (isAggregated && !aggregates.some(has)) return { columns, rows: [], blank: () => [] };
  // A device that has none of the series gets null, not even a count of 0.
  const isThere = (one: Aggregate) => textsOf(one).length === 0 || has(one);
  const all = isAggregated
    ? aggregateRows(rows, aggregates, { ...statement, decider }, { ...place, types: part.types, isThere })
    : rows;
  const passes = (tests: readonly Expression[]) => (row: Row) => tests.every((one) => valueIn(one, row).value === true);
  const joinsRows = [...columns.map(({ expression }) => expression), ...conditions].some(looksAround);
  if (joinsRows && groupBy !== undefined && new Set(all.map(({ time }) => time)).size < all.length)
    throw new Unspecified("the rules identify rows by time, and two overlapping windows of months have the same time");
  // HAVING filters the rows before expressions over the aggregates are computed, unless it uses other windows.
  const { rows: computed, expressions: both } = withSeriesColumns(
    [...columns.map(({ expression }) => expression), ...conditions],
    conditions.some(looksAround) ? all : all.filter(passes(conditions)),
  );
  const expressions = both.slice(0, columns.length);
  const made = computed.filter(passes(both.slice(columns.length)));
  const device: readonly Cell[] = part.device === undefined ? [] : [{ type: "TEXT", value: part.device }];
  const hasTime = !isAggregated || (groupBy ?? groupByRows ?? place.clock) !== undefined;
  const shown = made.flatMap((row) => {
    const cells = expressions.map((expression) => valueIn(expression, row));
    const isEmpty = cells.every(({ value }, at) => value === null || isConstant((columns[at] as Column).expression));
    if (!isAggregated && isEmpty) return [];
    return [{ time: hasTime ? row.time : undefined, cells: [...device, ...cells] }];
  });
  const sample = isAggregated ? all[0] : rowAt(0n, part, names);
  const written = columns.map(({ expression }) => expression);
  return { columns, rows: shown, blank: () => (sample === undefined ? [] : blankCells(written, sample)) };
}

function isConstant(expression: Expression): boolean {
  return seriesTexts(expression).length === 0;
}

/** A row for each time at which a selected series has a point, if the condition holds. */
function readRows(part: Part, names: readonly string[]): readonly Row[] {
  const selected = [...names, ...(part.selected ?? [])].flatMap((name) => part.series.get(name) ?? []);
  const times = [...new Set(selected.flatMap(({ points }) => [...points.keys()]))].sort((a, b) => (a < b ? -1 : 1));
  const all = [...new Set([...names, ...part.filters])];
  return times.map((time) => rowAt(time, part, all)).filter(part.passes);
}

function rowAt(time: bigint, { series, types }: Pick<Part, "series" | "types">, names: readonly string[]): Row {
  const cellOf = (name: string): Cell => {
    return { type: types.get(name) ?? "TEXT", value: series.get(name)?.points.get(time) ?? null };
  };
  return { time, series: new Map(names.map((name) => [name, cellOf(name)])) };
}

/**
 * A condition on several series has to hold for each combination of them. Without a value it is neither true nor false.
 */
function holds(condition: Expression, row: Row, names: (text: string) => readonly string[], negated = false): boolean {
  if (condition.kind === "call") {
    const { function: name, inputs } = condition;
    const test = (input: Expression) => holds(input, row, names, negated);
    if (name === "not") return inputs.every((input) => holds(input, row, names, !negated));
    if (name === "and" || name === "or") return (name === "and") !== negated ? inputs.every(test) : inputs.some(test);
  }
  const all = expand(condition, (part) => {
    if (part.kind !== "series") return undefined;
    const found = names(part.path.text);
    return (found.length === 0 ? [part.path.text] : found).map((name) => ({ prefix: 0, name }));
  });
  const known = { ...row, series: { get: (name: string) => row.series.get(name) ?? MISSING } as Row["series"] };
  const isWanted = ({ expression }: { readonly expression: Expression }) =>
    valueIn(expression, known).value === !negated;
  return negated ? all.some(isWanted) : all.every(isWanted);
}
