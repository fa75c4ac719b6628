import { SeriesType, type Value } from "@ringtide/tsfile";
import type { Dice } from "./dice.ts";

export interface ResultRow {
  readonly time: bigint | undefined;
  readonly values: readonly (Value | null)[];
}

/**
 * The clauses that operate on result rows. The model applies them row by row to the result of the query without them.
 */
export interface Clauses {
  readonly columns?: { readonly limit: number; readonly offset: number };
  readonly fill: readonly Fill[];
  readonly withoutNull?: { readonly quantifier: "any" | "all"; readonly columns: readonly string[] };
  readonly orderBy: readonly Order[];
  readonly limit?: number;
  readonly offset?: number;
}

interface Fill {
  readonly type: keyof typeof SeriesType | "ALL";
  readonly method: "previous" | "previousUntilLast" | "linear" | "5" | "2.5" | "true" | "'none'";
  /** In ticks, only for `previous` and `linear`. */
  readonly distance?: bigint;
}

interface Order {
  /** An item, `time` or `device`. */
  readonly by: string;
  readonly descending: boolean;
  readonly nullsFirst: boolean;
}

export interface Answer {
  readonly names: readonly string[];
  readonly types: readonly SeriesType[];
  readonly rows: readonly ResultRow[];
}

/** The result before the clauses are applied. FILL also uses the rows before and after it, which are in time order. */
interface Unfilled extends Answer {
  readonly before?: readonly ResultRow[];
  readonly after?: readonly ResultRow[];
  /** The rows before a lower bound in WHERE. Only `previous` and `previousUntilLast` use them. */
  readonly earlier?: readonly ResultRow[];
}

/** The structure of a result. */
export interface Shape {
  /** The select items as written, in column order. */
  readonly items: readonly string[];
  /** Number of trailing items that only clauses use. Default: 0. */
  readonly hidden?: number;
  readonly byDevice: boolean;
  /** ORDER BY TIME puts the rows of all devices in one order. */
  readonly mixesDevices: boolean;
  /** Rows without any value are dropped. */
  readonly isPlain: boolean;
}

export function clausesText({ columns, fill, withoutNull, orderBy, limit, offset }: Clauses): string {
  const parts: string[] = [];
  if (fill.length > 0) parts.push(`FILL(${fill.map(fillSql).join(", ")})`);
  if (withoutNull !== undefined) {
    const list = withoutNull.columns.length === 0 ? "" : ` (${withoutNull.columns.join(", ")})`;
    parts.push(`WITHOUT NULL ${withoutNull.quantifier}${list}`);
  }
  if (orderBy.length > 0) parts.push(`ORDER BY ${orderBy.map(orderSql).join(", ")}`);
  if (limit !== undefined) parts.push(`LIMIT ${limit}`);
  if (offset !== undefined) parts.push(`OFFSET ${offset}`);
  if (columns !== undefined) parts.push(`SLIMIT ${columns.limit} SOFFSET ${columns.offset}`);
  return parts.join(" ");
}

function fillSql({ type, method, distance }: Fill): string {
  if (distance === undefined) return `${type}[${method}]`;
  return `${type}[${method}, ${distance}ms${method === "linear" ? `, ${distance}ms` : ""}]`;
}

function orderSql({ by, descending, nullsFirst }: Order): string {
  const hasNulls = by !== "time" && by !== "device";
  return `${by}${descending ? " DESC" : ""}${hasNulls && nullsFirst ? " NULLS FIRST" : ""}`;
}

/** Yields every variant with one clause or key removed. */
export function* smallerClauses(clauses: Clauses): Generator<Clauses> {
  const { fill, orderBy } = clauses;
  for (const at of fill.keys()) yield { ...clauses, fill: fill.toSpliced(at, 1) };
  for (const at of orderBy.keys()) yield { ...clauses, orderBy: orderBy.toSpliced(at, 1) };
  for (const key of ["columns", "withoutNull", "limit", "offset"] as const) {
    const { [key]: left, ...others } = clauses;
    if (left !== undefined) yield others;
  }
}

export function withClauses(all: Unfilled, clauses: Clauses, shape: Shape): Answer {
  const first = shape.byDevice ? 1 : 0;
  const { hidden = 0 } = shape;
  const chosen = choose(all, clauses, { first, hidden });
  const items = chosen.places.map((at) => (at < first ? "device" : (shape.items[at - first] ?? "")));
  const shownOf = <T>(list: readonly T[]) => list.slice(0, list.length - hidden);
  const kept = shape.isPlain
    ? chosen.rows.filter(({ values }) => shownOf(values).slice(first).some(isThere))
    : chosen.rows;
  const filled = fillAll({ ...chosen, rows: kept }, items, clauses.fill, first);
  const { withoutNull, orderBy, limit, offset = 0 } = clauses;
  const full = filled.filter(({ values }) => {
    if (withoutNull === undefined) return true;
    const named = (withoutNull.columns.length === 0 ? shownOf(values) : values).filter((_, at) =>
      withoutNull.columns.length === 0 ? at >= first : withoutNull.columns.includes(items[at] ?? ""),
    );
    return withoutNull.quantifier === "any" ? named.every(isThere) : named.some(isThere);
  });
  const sorted = inOrder(full, items, orderBy, shape);
  const rows = sorted.slice(offset, limit === undefined ? undefined : offset + limit);
  return {
    names: shownOf(chosen.names),
    types: shownOf(chosen.types),
    rows: rows.map(({ time, values }) => ({ time, values: shownOf(values) })),
  };
}

function isThere(value: Value | null): boolean {
  return value !== null;
}

function choose(
  { names, types, rows, before = [], after = [], earlier = [] }: Unfilled,
  { columns }: Clauses,
  { first, hidden }: { readonly first: number; readonly hidden: number },
) {
  const places = names
    .map((_, at) => at)
    .filter((at) => {
      if (columns === undefined || at < first || at >= names.length - hidden) return true;
      return at >= first + columns.offset && at < first + columns.offset + columns.limit;
    });
  const pick = <T>(list: readonly T[]) => places.map((at) => list[at] as T);
  const narrowed = (all: readonly ResultRow[]) => all.map((row) => ({ ...row, values: pick(row.values) }));
  return {
    places,
    names: pick(names),
    types: pick(types),
    rows: narrowed(rows),
    before: narrowed(before),
    after: narrowed(after),
    earlier: narrowed(earlier),
  };
}

/** Without a fill method of their own, these types use that of their storage type. */
const STORED_AS: Readonly<Record<string, string>> = { STRING: "TEXT", DATE: "INT32", TIMESTAMP: "INT64" };

function fillAll(
  { rows, types, before = [], after = [], earlier = [] }: Unfilled,
  items: readonly string[],
  fill: readonly Fill[],
  first: number,
): ResultRow[] {
  return rows.map((row) => {
    const isOfDevice = ({ values }: ResultRow) => first === 0 || values[0] === row.values[0];
    const same = [...before, ...rows, ...after].filter(isOfDevice);
    const place = same.indexOf(row);
    const values = row.values.map((value, at) => {
      const type = types[at] as SeriesType;
      const name = Object.entries(SeriesType).find(([, code]) => code === type)?.[0];
      const rule = [name, STORED_AS[name ?? ""], "ALL"].flatMap((wanted) =>
        fill.filter((one) => one.type === wanted),
      )[0];
      if (value !== null || at < first || rule === undefined || items[at]?.startsWith("count") === true) return value;
      const preceding = [...(rule.method === "linear" ? [] : earlier.filter(isOfDevice)), ...same.slice(0, place)];
      const near = [pointsOf(preceding, at).at(-1), pointsOf(same.slice(place), at)[0]] as const;
      return filled(row.time ?? 0n, type, rule, near);
    });
    return { ...row, values };
  });
}

interface Point {
  readonly time: bigint;
  readonly value: Value;
}

function pointsOf(rows: readonly ResultRow[], at: number): readonly Point[] {
  return rows.flatMap(({ time = 0n, values }) => {
    const value = values[at];
    return value === null || value === undefined ? [] : [{ time, value }];
  });
}

function filled(
  time: bigint,
  typeOfColumn: SeriesType,
  { method, distance }: Fill,
  [before, after]: readonly [Point | undefined, Point | undefined],
): Value | null {
  const { TEXT, BOOLEAN, INT32, INT64, STRING, TIMESTAMP, DATE, BLOB } = SeriesType;
  const type = typeOfColumn === STRING ? TEXT : typeOfColumn === TIMESTAMP ? INT64 : typeOfColumn;
  const isWhole = type === INT32 || type === INT64;
  // None of these constants is a date or a blob, and neither type can be interpolated.
  if ((type === DATE || type === BLOB) && !method.startsWith("previous")) return null;
  if (method === "'none'") return type === TEXT ? "none" : null;
  if (method === "true") return type === TEXT ? "true" : type === BOOLEAN ? true : null;
  if (method === "5" || method === "2.5") {
    if (type === TEXT) return method;
    if (type === BOOLEAN || (isWhole && method === "2.5")) return null;
    return type === INT64 ? 5n : Number(method);
  }
  // A window before the range can have a later label than a window that the range has truncated.
  const isNear = (gap: bigint) => distance === undefined || gap <= distance;
  if (before === undefined || !isNear(time - before.time)) return null;
  if (method === "previous") return before.value;
  if (after === undefined) return null;
  if (method === "previousUntilLast") return before.value;
  if (!isNear(after.time - time) || type === TEXT || type === BOOLEAN) return null;
  // Interpolation to or from an infinite value is infinite throughout.
  const ends = [before.value, after.value];
  if (ends.includes(Infinity) || ends.includes(-Infinity)) return Number(before.value) + Number(after.value);
  const [passed, whole] = [time - before.time, after.time - before.time];
  if (isWhole) {
    const value = BigInt(before.value) + ((BigInt(after.value) - BigInt(before.value)) * passed) / whole;
    return type === INT32 ? Number(value) : value;
  }
  const [from, to] = [Number(before.value), Number(after.value)];
  const added = ((to - from) * Number(passed)) / Number(whole);
  const part = Number(passed) / Number(whole);
  // If the increment overflows, use the weighted form.
  const value = Number.isFinite(added) ? from + added : from * (1 - part) + to * part;
  return type === SeriesType.FLOAT ? Math.fround(value) : value;
}

function inOrder(
  rows: readonly ResultRow[],
  items: readonly string[],
  orderBy: readonly Order[],
  { byDevice, mixesDevices }: Shape,
): readonly ResultRow[] {
  const staysInDevices = byDevice && !mixesDevices && orderBy.length === 1 && orderBy[0]?.by === "time";
  const keys = staysInDevices ? [{ by: "device", descending: false, nullsFirst: false }, ...orderBy] : orderBy;
  // Month windows may have equal labels. In descending order, the last of them comes first.
  const isTurned = orderBy.length === 1 && orderBy[0]?.by === "time" && orderBy[0].descending && !mixesDevices;
  return (isTurned ? rows.toReversed() : rows).toSorted((a, b) => {
    for (const { by, descending, nullsFirst } of keys) {
      const of = (row: ResultRow) => (by === "time" ? row.time : row.values[items.indexOf(by)]);
      const order = compare(of(a) ?? null, of(b) ?? null, nullsFirst);
      if (order !== 0) return descending && of(a) !== null && of(b) !== null ? -order : order;
    }
    return 0;
  });
}

function compare(a: Value | null, b: Value | null, nullsFirst: boolean): number {
  if (a === null || b === null) return a === b ? 0 : (a === null) === nullsFirst ? -1 : 1;
  // Strings compare by their UTF-8 bytes, and NaN is the largest number.
  if (typeof a === "string") return Buffer.compare(Buffer.from(a), Buffer.from(String(b)));
  if (Number.isNaN(a) || Number.isNaN(b)) return Number(Number.isNaN(a)) - Number(Number.isNaN(b));
  return a < b ? -1 : a > b ? 1 : 0;
}

interface Result extends Pick<Shape, "items" | "byDevice"> {
  /** Keys that ORDER BY may use although they are not selected. Default: none. */
  readonly others?: readonly string[];
  readonly hasTime: boolean;
  /** Each item has one column, so that clauses can name it. */
  readonly isSingle: boolean;
  /** Ticks between two rows. */
  readonly unit: bigint;
}

/** Draws random clauses that are valid for this result. */
export function randomClauses(dice: Dice, { items, others = [], byDevice, hasTime, isSingle, unit }: Result): Clauses {
  const method = () =>
    dice.pick(["previous", "previous", "previousUntilLast", "linear", "5", "2.5", "true", "'none'"] as const);
  const fill = dice
    .pick([[], ["ALL"], ["INT32"], ["DOUBLE", "ALL"], ["TEXT", "INT64"], ["TIMESTAMP", "INT64"]] as const)
    .map((type): Fill => {
      const chosen =
        type === "TEXT"
          ? dice.pick(["previous", "5"] as const)
          : type === "ALL"
            ? method()
            : dice.pick(["previous", "linear", "5"] as const);
      const hasDistance = (chosen === "previous" || chosen === "linear") && dice.chance(0.4);
      return { type, method: chosen, ...(hasDistance && { distance: BigInt(dice.below(20)) * unit }) };
    });
  const limit = dice.chance(0.4) ? { limit: 1 + dice.below(12) } : {};
  const count = dice.chance(0.2) ? { limit: 1 + dice.below(3), offset: dice.below(items.length) } : undefined;
  // In a clause, a name refers to the first item that has it.
  const isShown = (at: number) => count === undefined || (at >= count.offset && at < count.offset + count.limit);
  const shown = items.filter((text) => isShown(items.indexOf(text)));
  const left = isSingle ? shown : [];
  const keys = [...left, ...others, ...(hasTime ? ["time", "time"] : []), ...(byDevice ? ["device"] : [])];
  const orderBy =
    keys.length > 0 && dice.chance(0.5)
      ? [...new Set(Array.from({ length: 1 + dice.below(3) }, () => dice.pick(keys)))].map((by): Order => {
          return { by, descending: dice.chance(0.5), nullsFirst: dice.chance(0.3) };
        })
      : [];
  const columns = dice.chance(0.5) ? left.filter(() => dice.chance(0.5)) : [];
  return {
    ...(count !== undefined && { columns: count }),
    fill,
    ...(dice.chance(0.3) && { withoutNull: { quantifier: dice.pick(["any", "all"] as const), columns } }),
    orderBy,
    ...limit,
    ...(dice.chance(0.2) && { offset: dice.below(8) }),
  };
}
