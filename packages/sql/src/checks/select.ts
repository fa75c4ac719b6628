import { hasWildcard, nameOfNode } from "@ringtide/common";
import type {
  Duration,
  Expression,
  FillItem,
  GroupByClock,
  GroupByRows,
  GroupByTime,
  OrderItem,
  PathText,
  Place,
  SelectItem,
  SelectStatement,
  WithoutNull,
} from "../ast/ast.ts";
import { callsIn, isDevice, mapExpressions, selectedSeries, seriesIn, withMeasurements } from "../ast/expressions.ts";
import { isGroupKey } from "../ast/group-keys.ts";
import { entryOf } from "../catalogue/functions.ts";
import { isSingleNode } from "../grammar/operand.ts";
import { Fault, quote, refuse } from "../grammar/tokens.ts";
import type { Syntax } from "../syntax.ts";
import { checkTimeItems } from "../time/time-items.ts";
import { areComparable, ticksOf } from "../time/times.ts";
import { checkItems, checkRows, isAggregated } from "./items.ts";
import { withOverKeys } from "./over.ts";
import { isFullPath, NEEDS_RELATIVE_PATH, withReferences } from "./references.ts";
import { checkSetItems, checkSetRows, refuseTags } from "./set-checks.ts";
import { checkTagItems } from "./tag-groups.ts";
import {
  namesWindowEnd,
  seriesOutside,
  sortedByEnds,
  WINDOW_END,
  withEndsOfTimeWindows,
  withoutAliases,
  withWindowEnds,
} from "./window-items.ts";

export interface CountClause<Kind> {
  readonly kind: Kind;
  readonly count: number;
}

export type ClauseBody =
  | {
      readonly kind: "groupByTime";
      /** Exactly one of `groupBy` and `clock` is set. */
      readonly groupBy?: GroupByTime;
      readonly clock?: GroupByClock;
      readonly levels: readonly number[] | undefined;
      /** A FILL inside its parentheses, and a TAGS after them. */
      readonly others: readonly Clause[];
    }
  | { readonly kind: "groupByLevel"; readonly levels: readonly number[] }
  | { readonly kind: "groupByTags"; readonly keys: readonly string[] }
  | { readonly kind: "groupByRows"; readonly groupBy: GroupByRows }
  /** `withGroupKeys` replaces it before the statement is built. */
  | { readonly kind: "groupByValue"; readonly expression: Expression; readonly isEpisode: boolean }
  | { readonly kind: "having"; readonly condition: Expression }
  | { readonly kind: "fill"; readonly items: readonly { readonly item: FillItem; readonly place: Place }[] }
  | ({ readonly kind: "withoutNull" } & WithoutNull)
  | { readonly kind: "orderBy"; readonly items: readonly OrderItem[] }
  | CountClause<"limit">
  | CountClause<"offset">
  | CountClause<"columnLimit">
  | CountClause<"columnOffset">
  | { readonly kind: "alignByDevice"; readonly rowMarker?: string | undefined }
  | { readonly kind: "alignByTags"; readonly keys: readonly string[] }
  | { readonly kind: "alignByTime" }
  | { readonly kind: "disableAlign" };

export type Clause = ClauseBody & { readonly place: Place };

/** Do not reword these names: errors carry them in `details.clause`. */
const CLAUSE_NAMES: Readonly<Record<Clause["kind"], string>> = {
  groupByTime: "GROUP BY (…)",
  groupByLevel: "GROUP BY LEVEL",
  groupByTags: "GROUP BY TAGS",
  groupByRows: "GROUP BY of rows",
  groupByValue: "GROUP BY a value",
  having: "HAVING",
  fill: "FILL",
  withoutNull: "WITHOUT NULL",
  orderBy: "ORDER BY",
  limit: "LIMIT",
  offset: "OFFSET",
  columnLimit: "SLIMIT",
  columnOffset: "SOFFSET",
  alignByDevice: "ALIGN BY DEVICE",
  alignByTags: "ALIGN BY TAGS",
  alignByTime: "ALIGN BY TIME",
  disableAlign: "DISABLE ALIGN",
};

export interface SelectParts {
  /** The position of DISTINCT. */
  readonly distinct?: Place | undefined;
  readonly last: boolean;
  readonly items: readonly SelectItem[];
  readonly from: readonly PathText[];
  readonly subquery?: SelectStatement;
  readonly pathKeys?: SelectStatement["pathKeys"];
  readonly syntax: Syntax;
  readonly where: Expression | undefined;
  readonly clauses: readonly Clause[];
}

/** Builds a SELECT statement. Throws if its clauses are incompatible. */
export function buildSelect(parsed: SelectParts): SelectStatement {
  const written = resolveFullPaths(parsed);
  const { last, from, where, clauses } = written;
  const clause = <Kind extends Clause["kind"]>(kind: Kind) =>
    clauses.find((each): each is Extract<Clause, { readonly kind: Kind }> => each.kind === kind);
  checkOnce(clauses);
  const hasWindows = clause("groupByRows") !== undefined || clause("groupByTime") !== undefined;
  const alignByDevice = clause("alignByDevice") !== undefined;
  const sets = clause("alignByTags");
  const items = hasWindows ? withWindowEnds(written.items) : written.items;
  const parts = { ...written, items };
  if (sets === undefined) refuseTags(items);
  else if (!last) checkAlignByTags(parts, sets, clause);
  checkItems(items);
  checkTimeItems(items, hasWindows, last);
  if (last) checkLast(parts);
  const windows = clause("groupByTime");
  if (windows?.groupBy !== undefined) checkWindow(windows.groupBy, windows.place);
  checkGrouping(parts);
  const tags = clause("groupByTags");
  if (tags !== undefined) checkTags(parts, tags);
  checkColumns(parts);
  if (hasTimeWindows(clause)) checkWithoutNull(items, clause);
  if (alignByDevice) checkAlignByDevice(parts);
  const disableAlign = clause("disableAlign");
  if (disableAlign !== undefined) checkDisableAlign(parts, disableAlign.place);
  const keys = clause("orderBy")?.items;
  const orderBy = keys !== undefined && hasTimeWindows(clause) ? sortedByEnds(keys, items) : keys;
  return withOverKeys({
    kind: "select",
    last,
    items,
    from,
    ...(written.subquery && { subquery: { select: written.subquery } }),
    where,
    groupBy: windows?.groupBy,
    groupByLevels: windows?.levels ?? clause("groupByLevel")?.levels,
    fill: checkedFill(clause("fill")?.items ?? []),
    alignByDevice,
    // Spreading objects is comparatively slow, and most statements have no clauses.
    ...(clauses.length === 0 ? undefined : rareParts(parts, clause, orderBy)),
    descending: !last && orderBy !== undefined && isDescending(orderBy, alignByDevice),
    limit: clause("limit")?.count,
    offset: clause("offset")?.count ?? 0,
  });
}

type ClauseOf = <Kind extends Clause["kind"]>(kind: Kind) => Extract<Clause, { readonly kind: Kind }> | undefined;

/** True if each result row is a time window, whose end is known without reading rows. */
function hasTimeWindows(clause: ClauseOf): boolean {
  return clause("groupByTime") !== undefined && clause("groupByRows") === undefined;
}

function checkWithoutNull(items: readonly SelectItem[], clause: ClauseOf): void {
  const withoutNull = clause("withoutNull");
  if (withoutNull?.columns.some(({ expression }) => namesWindowEnd(expression, items)))
    refuse(withoutNull.place, `WITHOUT NULL cannot check ${WINDOW_END}, which is never null: name another column`);
}

/** Returns the optional properties, omitting those whose clause is absent. */
function rareParts(
  parts: SelectParts,
  clause: ClauseOf,
  orderBy: readonly OrderItem[] | undefined,
): Partial<SelectStatement> {
  const groupByRows = clause("groupByRows")?.groupBy;
  const groupByClock = clause("groupByTime")?.clock;
  const groupByTags = clause("groupByTags")?.keys;
  const keys = clause("alignByTags")?.keys;
  const mixesDevices = parts.syntax.mixesSetDevices && parts.pathKeys === undefined;
  const devices = clause("alignByDevice");
  const having = clause("having");
  const withoutNull = clause("withoutNull");
  const columnLimit = clause("columnLimit")?.count;
  const columnOffset = clause("columnOffset")?.count;
  return {
    ...(groupByRows !== undefined && { groupByRows }),
    ...(groupByClock !== undefined && { groupByClock }),
    ...(groupByTags !== undefined && { groupByTags }),
    ...(keys !== undefined && { alignByTags: mixesDevices ? { keys, mixesDevices } : { keys } }),
    ...(parts.pathKeys !== undefined && { pathKeys: parts.pathKeys }),
    ...(devices?.rowMarker !== undefined && { rowMarker: checkedRowMarker(parts, devices.rowMarker, devices.place) }),
    ...(having !== undefined && { having: checkedHaving(parts, having, hasTimeWindows(clause)) }),
    ...(withoutNull !== undefined && {
      withoutNull: { quantifier: withoutNull.quantifier, columns: withoutNull.columns },
    }),
    ...(orderBy !== undefined && { orderBy }),
    ...(columnLimit !== undefined && { columnLimit }),
    ...(columnOffset !== undefined && { columnOffset }),
    ...(clause("disableAlign") !== undefined && { disableAlign: true as const }),
  };
}

/** With ALIGN BY DEVICE or TAGS, turns full paths into measurements or reference series. */
function resolveFullPaths(written: SelectParts): SelectParts {
  const { items, clauses, syntax, subquery } = written;
  const alignment = clauses.find(({ kind }) => kind === "alignByDevice" || kind === "alignByTags");
  if (alignment === undefined) {
    const path = items.flatMap(({ expression }) => seriesIn(expression)).find(({ isReference }) => isReference);
    return path === undefined
      ? written
      : refuse(path.place, `${NEEDS_RELATIVE_PATH}; for a reference series, add ALIGN BY DEVICE`);
  }
  const where = whereOfDevices(written);
  const parts = { ...written, where };
  if (!syntax.hasSubqueries || subquery !== undefined || !pathsOfDevices(parts).some(isFullPath)) return parts;
  const isByTags = alignment.kind === "alignByTags";
  return {
    ...parts,
    ...mapExpressions({ items, where, clauses }, (expression) => withReferences(expression, isByTags)),
  };
}

/** Returns the per-device condition. If FROM has a single device, its series may be named by full paths. */
function whereOfDevices({ from: [device, ...others], where }: SelectParts): Expression | undefined {
  const isOne = device !== undefined && others.length === 0 && !hasWildcard(device.text);
  return isOne && where !== undefined ? withMeasurements(where, device.text) : where;
}

/** True if the rows of each device are in descending time order. */
function isDescending(orderBy: readonly OrderItem[], alignByDevice: boolean): boolean {
  const first = orderBy.find(({ expression }) => !alignByDevice || !isDevice(expression));
  return first?.expression.kind === "time" && first.descending;
}

function checkOnce(clauses: readonly Clause[]): void {
  const seen = new Set<string>();
  for (const { kind, place } of clauses) {
    if (seen.has(kind)) throw new Fault("SQL_SYNTAX", place, `${CLAUSE_NAMES[kind]} is given twice`);
    seen.add(kind);
  }
}

/** False for `__endTime`. It occurs only with GROUP BY, whose own checks reject it where it is not allowed. */
function hasSeries({ expression }: SelectItem): boolean {
  return seriesIn(expression).length > 0;
}

function checkLast({ items: all, where, clauses }: SelectParts): void {
  const items = all.filter(hasSeries);
  const aggregate = items.find(isAggregated);
  if (aggregate !== undefined) refuse(selectedSeries(aggregate).place, "SELECT LAST takes series, not aggregates");
  const computed = items.find(({ expression }) => expression.kind !== "series");
  if (computed !== undefined) refuse(selectedSeries(computed).place, "SELECT LAST takes series, not expressions");
  const clause = clauses.find(({ kind }) => !["orderBy", "limit", "offset"].includes(kind));
  if (clause !== undefined) refuse(clause.place, `SELECT LAST cannot have ${CLAUSE_NAMES[clause.kind]}`);
  const [series] = seriesIn(where);
  if (series !== undefined) refuse(series.place, "SELECT LAST can only filter by time and tags");
  const held = where && callsIn(where).find((call) => entryOf(call.function).kind === "held");
  if (held?.place !== undefined) refuse(held.place, `SELECT LAST cannot have ${held.typed} in WHERE`);
}

function checkGrouping({ items, clauses }: SelectParts): void {
  for (const clause of clauses) {
    const { kind, place } = clause;
    if (!kind.startsWith("groupBy")) continue;
    const decider = clause.kind === "groupByRows" ? clause.groupBy.decider : undefined;
    if (decider !== undefined && !isGroupKey(decider) && isAggregated({ expression: decider }))
      refuse(place, "the expression that determines where windows end cannot contain an aggregate");
    const other =
      clause.kind === "groupByRows" && clause.groupBy.windows.kind !== "episode"
        ? clauses.find((each) => each.kind.startsWith("groupBy") && each.kind !== kind)
        : undefined;
    if (other !== undefined)
      refuse(other.place, `${CLAUSE_NAMES[kind]} cannot be combined with ${CLAUSE_NAMES[other.kind]}`);
    const name = clause.kind === "groupByTime" && clause.clock !== undefined ? "GROUP BY time()" : CLAUSE_NAMES[kind];
    if (!items.some((item) => isAggregated(item) && seriesIn(item.expression).length > 0))
      refuse(place, `${name} needs aggregates such as avg(s1) in SELECT`);
    const level = kind === "groupByTime" && clauses.find((each) => each.kind === "groupByLevel");
    if (level !== false && level !== undefined) {
      refuse(
        level.place,
        "to group by time and level, put LEVEL after the time windows: GROUP BY ([…), 1d), LEVEL = 1",
      );
    }
  }
}

/** The clauses that GROUP BY TAGS takes because an outer query applies them. */
const OF_OUTER_QUERY: readonly Clause["kind"][] = ["having", "withoutNull", "orderBy", "columnLimit", "columnOffset"];

function checkTags(
  { items, clauses, syntax, subquery }: SelectParts,
  { keys, place }: Extract<Clause, { kind: "groupByTags" }>,
): void {
  const fits = (clause: Clause) => {
    if (clause.kind === "groupByTime") return clause.levels === undefined;
    if (syntax.hasSubqueries && OF_OUTER_QUERY.includes(clause.kind)) return true;
    if (clause.kind === "orderBy") return clause.items.every(({ expression }) => expression.kind === "time");
    return ["groupByTags", "fill", "limit", "offset", "alignByTime"].includes(clause.kind);
  };
  const other = clauses.find((clause) => !fits(clause));
  if (other !== undefined) {
    const name = other.kind === "groupByTime" ? CLAUSE_NAMES.groupByLevel : CLAUSE_NAMES[other.kind];
    const message = `GROUP BY TAGS cannot be combined with ${name}${other.kind === "orderBy" ? " other than TIME" : ""}`;
    refuse(other.place, message, { rule: "tagsWithClause", clause: name });
  }
  if (subquery === undefined) checkTagItems(items, keys, place, syntax.hasSubqueries);
}

/** ORDER BY and WITHOUT NULL apply to result rows, so even their unselected columns must match the select list. */
function checkColumns({ items, clauses, pathKeys }: SelectParts): void {
  const isByDevice = pathKeys?.hasDevice === true || clauses.some(({ kind }) => kind === "alignByDevice");
  const columns = clauses.flatMap((clause): WithoutNull["columns"] => {
    if (clause.kind === "orderBy") return clause.items.filter(({ expression }) => !isByDevice || !isDevice(expression));
    return clause.kind === "withoutNull" ? clause.columns : [];
  });
  const keys = clauses.flatMap((clause) =>
    clause.kind === "alignByTags" || clause.kind === "groupByTags" ? clause.keys : [],
  );
  const isAlias = ({ expression }: { readonly expression: Expression }) =>
    expression.kind === "series" &&
    (items.some(({ alias }) => alias === expression.path.text) || keys.includes(nameOfNode(expression.path.text)));
  checkRows([...items, ...columns.filter((column) => !isAlias(column))]);
}

/** HAVING filters aggregated rows, and may refer to aggregates by their aliases. */
function checkedHaving(
  { items }: SelectParts,
  { condition, place }: Extract<Clause, { kind: "having" }>,
  isOfTimeWindows: boolean,
): Expression {
  const having = withoutAliases(condition, items);
  const [series] = seriesOutside(having);
  if (series !== undefined)
    refuse(
      series.place,
      `HAVING takes aggregates such as avg(s1); put conditions on ${quote(series.text)} itself in WHERE`,
    );
  checkRows([{ expression: having }]);
  if (!items.some(isAggregated)) refuse(place, "HAVING needs aggregates such as avg(s1) in SELECT");
  return isOfTimeWindows ? withEndsOfTimeWindows(having) : having;
}

function checkDisableAlign({ items, clauses }: SelectParts, place: Place): void {
  const aggregate = items.filter(hasSeries).find(isAggregated);
  if (aggregate !== undefined) refuse(selectedSeries(aggregate).place, "DISABLE ALIGN takes series, not aggregates");
  const other = clauses.find(({ kind }) => ["fill", "withoutNull", "alignByDevice"].includes(kind));
  if (other !== undefined) refuse(place, `DISABLE ALIGN cannot be combined with ${CLAUSE_NAMES[other.kind]}`);
}

function checkWindow(windows: GroupByTime, place: Place): void {
  if (isZero(windows.interval)) refuse(place, "the interval of GROUP BY is zero");
  if (isZero(windows.step)) refuse(place, "the step of GROUP BY is zero");
  if (hasEmptyRange(windows)) refuse(place, "the range of GROUP BY ends before it begins, or is empty");
}

export function hasEmptyRange({ start, end }: GroupByTime): boolean {
  return areComparable(start, end) && ticksOf(end) <= ticksOf(start);
}

function isZero(duration: Duration): boolean {
  return duration.months === 0 && duration.ticks === 0n;
}

function checkedFill(items: readonly { readonly item: FillItem; readonly place: Place }[]): FillItem[] {
  const types = new Set<string>();
  for (const { item, place } of items) {
    if (types.has(item.type)) refuse(place, `FILL has two methods for ${item.type}`);
    types.add(item.type);
    if (item.method === "linear" && (item.type === "BOOLEAN" || item.type === "TEXT")) {
      refuse(place, `linear FILL is not defined for ${item.type}: it needs numbers`);
    }
  }
  return items.map(({ item }) => item);
}

function checkAlignByDevice(parts: SelectParts): void {
  const { clauses } = parts;
  const level = clauses.find(
    (clause) => clause.kind === "groupByLevel" || (clause.kind === "groupByTime" && clause.levels !== undefined),
  );
  if (level !== undefined)
    refuse(level.place, "GROUP BY LEVEL aggregates across devices, so it cannot be combined with ALIGN BY DEVICE");
  checkMeasurements(parts, CLAUSE_NAMES.alignByDevice);
}

const WITH_ROW_MARKER: readonly string[] = ["count", "sum", "min_value", "max_value", "min_time"];

function checkedRowMarker({ items, where, clauses, subquery }: SelectParts, name: string, place: Place): string {
  const inputs = items.map(({ expression: one }) =>
    one.kind === "call" && WITH_ROW_MARKER.includes(one.function) ? one.inputs[0] : one,
  );
  const names = inputs.map((input) => (input?.kind === "series" ? input.path.text : "*"));
  if (names.some(hasWildcard) || !names.includes(name))
    refuse(
      place,
      `ALL AS must select ${name}, and takes only measurement names or their ${WITH_ROW_MARKER.join(", ")}`,
    );
  const isPlain = clauses.every((one) =>
    one.kind === "groupByTime" ? !one.clock : ["alignByDevice", "limit"].includes(one.kind),
  );
  if (!isPlain || subquery !== undefined || seriesIn(where).length > 0)
    refuse(place, "ALL AS can be combined only with conditions on time and tags, GROUP BY (…) and LIMIT");
  return name;
}

/** What to write instead of the clauses that ALIGN BY TAGS does not take. */
const NOT_WITH_SETS: Readonly<Partial<Record<Clause["kind"], string>>> = {
  groupByLevel: "it groups by its keys, so remove LEVEL",
  groupByTags: "it groups by its own keys, so remove GROUP BY TAGS",
  groupByRows: "use time windows, or ALIGN BY DEVICE",
  withoutNull: "use IS NOT NULL in WHERE or HAVING",
  alignByDevice: "choose one of them",
  alignByTime: "choose one of them",
  disableAlign: "choose one of them",
};

function checkAlignByTags(parts: SelectParts, sets: Extract<Clause, { kind: "alignByTags" }>, clause: ClauseOf): void {
  const { items, where, clauses } = parts;
  for (const each of clauses) {
    const kind = each.kind === "groupByTime" && each.levels !== undefined ? "groupByLevel" : each.kind;
    const advice = NOT_WITH_SETS[kind];
    const isSupported = parts.syntax.groupsByValues && (kind === "groupByRows" || kind === "withoutNull");
    if (advice !== undefined && !isSupported)
      refuse(each.place, `ALIGN BY TAGS cannot be combined with ${CLAUSE_NAMES[kind]}: ${advice}`);
  }
  const order = clause("orderBy")?.items.find(({ expression }) => expression.kind !== "time");
  if (order !== undefined && !parts.syntax.hasSubqueries)
    refuse(order.place, "ALIGN BY TAGS takes only ORDER BY TIME: the tag sets are ordered by the values of their keys");
  checkSetItems(items, sets.keys, sets.place);
  const sortKeys = clause("orderBy")?.items.map(({ expression }) => ({ expression, alias: undefined })) ?? [];
  checkSetRows([...items, ...sortKeys], where, clause("having")?.condition, clause("fill")?.place);
  checkMeasurements({ ...parts, items: [...items, ...sortKeys] }, CLAUSE_NAMES.alignByTags);
}

/** Returns the series of the clauses that are evaluated for each device. */
function pathsOfDevices({ items, where, clauses }: SelectParts): readonly PathText[] {
  const conditions = clauses.map((clause) =>
    clause.kind === "having" ? clause.condition : clause.kind === "groupByRows" ? clause.groupBy.decider : undefined,
  );
  return [...items.map(({ expression }) => expression), where, ...conditions].flatMap(seriesIn);
}

/** Throws unless all series are measurements or reference series. */
function checkMeasurements(parts: SelectParts, alignment: string): void {
  const paths = pathsOfDevices(parts).filter(({ isReference }) => isReference !== true);
  const deep = paths.find(({ text, isTag }) => !isTag && (text.startsWith("root.") || !isSingleNode(text)));
  if (deep !== undefined) {
    const advice =
      parts.subquery !== undefined && isFullPath(deep)
        ? "read a reference series in the subquery"
        : "put devices in FROM";
    refuse(deep.place, `${alignment} takes measurement names or *, not ${quote(deep.text)}: ${advice}`);
  }
}
