import type { ResultSet } from "@ringtide/query";
import {
  type Column,
  type ColumnBatch,
  columnFromValues,
  DataType,
  isLogicalType,
  parseDate,
  textsFor,
  typeName,
  typeOf,
  valuesIn,
} from "@ringtide/tsfile";

/**
 * Converts a result for clients that do not know STRING, DATE, TIMESTAMP and BLOB. They see the first three as their
 * storage types, and a BLOB as TEXT such as `0xcafe`, because its bytes need not be UTF-8. Cells that contain type
 * names are converted too.
 */
export function withEarlierTypes(result: ResultSet): ResultSet {
  const { operation } = result;
  const typesAt =
    operation === "LAST" || operation === "SHOW"
      ? result.columns.findIndex(({ name }) => /^datatype$/i.test(name))
      : -1;
  const columns = result.columns.map(({ name, type }) => ({
    name,
    type: type === DataType.BLOB ? DataType.TEXT : type,
  }));
  if (typesAt < 0 && result.columns.every(({ type }) => type !== DataType.BLOB)) return { ...result, columns };
  const changed = ({ rows, times, columns: given }: ColumnBatch): ColumnBatch => {
    const all = given.map((column) => (column.type === DataType.BLOB ? textsFor(column) : column));
    const [values, types] = [all[typesAt - 1], all[typesAt]];
    if (types !== undefined) all[typesAt] = textsFor(types, (name) => earlierName(String(name)));
    if (types !== undefined && values !== undefined && operation === "LAST")
      all[typesAt - 1] = withDayNumbers(values, types);
    return { rows, times, columns: all };
  };
  return { ...result, columns, batches: mapped(result.batches, changed) };
}

function earlierName(name: string): string {
  if (name === "BLOB") return "TEXT";
  return isLogicalType(name) ? typeName(typeOf(name)) : name;
}

/** Converts the DATE values of SELECT LAST to numbers, to match their reported type INT32. */
function withDayNumbers(values: Column, types: Column): Column {
  const names = valuesIn(types);
  if (!names.includes("DATE")) return values;
  const texts = valuesIn(values).map((text, row) =>
    names[row] === "DATE" ? String(parseDate(String(text)) ?? text) : text,
  );
  return columnFromValues(DataType.TEXT, texts);
}

/** Not a generator: an unstarted one would not forward `return()`, and the query would never release its resources. */
function mapped(
  batches: AsyncIterable<ColumnBatch>,
  change: (batch: ColumnBatch) => ColumnBatch,
): AsyncIterable<ColumnBatch> {
  const source = batches[Symbol.asyncIterator]();
  const iterator: AsyncIterator<ColumnBatch> = {
    next: async () => {
      const step = await source.next();
      return step.done === true ? step : { value: change(step.value) };
    },
    return: async () => (await source.return?.()) ?? { done: true, value: undefined },
  };
  return { [Symbol.asyncIterator]: () => iterator };
}
