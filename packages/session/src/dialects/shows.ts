import {
  type AnswerStyle,
  constantText,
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

/** In place of a value: the time to live of the device in the first column. */
export const TTL = Symbol();

/** The columns of a SHOW or COUNT. What is left out is as in ours. */
interface Shown {
  /** In the order of our own columns. */
  readonly names: readonly string[];
  /** Other names for columns behind these, by ours. Null: the release has no such column. */
  readonly renamed?: Readonly<Record<string, string | null>>;
  /** Columns that we do not have, with their value in every row. */
  readonly added?: readonly (readonly [name: string, value: string | null | typeof TTL])[];
  /** The type of the numbers in the last column. */
  readonly counts?: typeof INT32 | typeof INT64;
}

type Shows = Readonly<Partial<Record<QueryStatement["kind"] | "countByLevel", Shown>>>;

/** Gives results the columns that a release has. */
export function showAs(shows: Shows): NonNullable<AnswerStyle["show"]> {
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

/** Rewrites a column of objects in JSON. IoTDB has another order, and escapes nothing. */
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

/** By the names of our own columns. */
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

/** Our own counts are texts, or of another width. */
function retyped(column: Column, type: DataType): Column {
  if (column.type === type) return column;
  return columnFromValues(
    type,
    valuesIn(column).map((count) => Number(count)),
  );
}

/** `return()` reaches the original batches, also before the first was read. */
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
