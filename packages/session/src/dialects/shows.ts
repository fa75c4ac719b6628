import {
  constantText,
  type DialectRules,
  type QueryStatement,
  type ResultColumn,
  type ResultSet,
} from "@ringtide/query";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  columnFromValues,
  DataType,
  emptyColumn,
  valuesIn,
} from "@ringtide/tsfile";
import { inOrderOfKeys } from "./name-order.ts";

const { TEXT, INT32, INT64 } = DataType;

/** A placeholder value for the TTL of the device in the first column. */
export const TTL = Symbol();

/** How a release's SHOW or COUNT columns differ from Ringtide's own. */
interface Shown {
  /** New names for the leading columns, in Ringtide's order. */
  readonly names: readonly string[];
  /** New names for later columns, keyed by Ringtide's name. Null drops the column. */
  readonly renamed?: Readonly<Record<string, string | null>>;
  /** Columns that Ringtide lacks, with their value for every row. */
  readonly added?: readonly (readonly [name: string, value: string | null | typeof TTL])[];
  /** The type of the numbers in the last column. */
  readonly counts?: typeof INT32 | typeof INT64;
}

type Shows = Readonly<Partial<Record<QueryStatement["kind"] | "countByLevel", Shown>>>;

/** Returns a function that converts results to the columns of a release. */
export function showAs(shows: Shows): NonNullable<DialectRules["show"]> {
  return (kind, result, ttlMsOf) => {
    const isByLevel = kind === "countTimeseries" && result.columns.length === 2;
    const shown = shows[isByLevel ? "countByLevel" : kind];
    return shown === undefined ? result : withColumns(result, shown, ttlMsOf);
  };
}

function withColumns(
  result: ResultSet,
  { names, renamed = {}, added = [], counts }: Shown,
  ttlMsOf: (device: string) => number | undefined,
): ResultSet {
  const kept = result.columns.flatMap(({ name, type }, at) => {
    const isCount = counts !== undefined && at === result.columns.length - 1;
    const column = { name: names[at] ?? renamed[name] ?? name, type: isCount ? counts : type };
    const rewrite = PAIRS[name] ?? ((values: Column) => retyped(values, column.type));
    return renamed[name] === null ? [] : [{ at, column, rewrite }];
  });
  return {
    ...result,
    columns: [...kept.map(({ column }): ResultColumn => column), ...added.map(([name]) => ({ name, type: TEXT }))],
    batches: mapped(result.batches, (batch) => {
      const columns = kept.map(({ at, rewrite }) => rewrite(columnAt(batch, at)));
      const others = added.map(([, value]) =>
        value === TTL ? ttlsOf(columnAt(batch, 0), ttlMsOf) : constant(value, batch.rows),
      );
      return { ...batch, columns: [...columns, ...others] };
    }),
  };
}

/** Rewrites a column of JSON objects. IoTDB orders the keys differently, and escapes nothing. */
function withPairs(separator: string, textOf: (key: string, value: string) => string): (column: Column) => Column {
  const rewritten = (json: string) => {
    const pairs = inOrderOfKeys(Object.entries(JSON.parse(json) as Record<string, string>));
    return `{${pairs.map(([key, value]) => textOf(key, value)).join(separator)}}`;
  };
  return (column) =>
    columnFromValues(
      TEXT,
      valuesIn(column).map((json) => (json === null ? null : rewritten(String(json)))),
    );
}

const inQuotes = withPairs(",", (key, value) => `"${key}":"${value}"`);

/** Keyed by Ringtide's column names. */
const PAIRS: Readonly<Record<string, (column: Column) => Column>> = {
  tags: inQuotes,
  attributes: inQuotes,
  "deadband parameters": withPairs(", ", (key, value) => `${key}=${value}`),
};

function ttlsOf(devices: Column, ttlMsOf: (device: string) => number | undefined): Column {
  return columnFromValues(
    TEXT,
    valuesIn(devices).map((device) => String(ttlMsOf(String(device)) ?? "INF")),
  );
}

function constant(value: string | null, rows: number): Column {
  return value === null ? emptyColumn(TEXT, rows) : constantText(value, rows);
}

/** Ringtide's own counts may be text, or integers of another width. */
function retyped(column: Column, type: DataType): Column {
  if (column.type === type) return column;
  return columnFromValues(
    type,
    valuesIn(column).map((count) => Number(count)),
  );
}

/** Maps batches. Unlike with a generator, `return()` reaches the source even before the first batch is read. */
export function mapped(batches: AsyncIterable<ColumnBatch>, map: (batch: ColumnBatch) => ColumnBatch) {
  const source = batches[Symbol.asyncIterator]();
  const iterator: AsyncIterator<ColumnBatch> = {
    next: async () => {
      const step = await source.next();
      return step.done === true ? step : { done: false, value: map(step.value) };
    },
    return: async () => {
      await source.return?.();
      return { done: true, value: undefined };
    },
  };
  return { [Symbol.asyncIterator]: () => iterator };
}
