import { hasCode } from "@ringtide/common";
import { preparedKeyOf, type SelectStatement, setPreparedKey } from "@ringtide/sql";
import { type ColumnBatch, DataType, isPresent, seriesTypeOf, typeName } from "@ringtide/tsfile";
import type { Expression, Select } from "../ast.ts";
import type { Context, StatementContext, Table } from "../context.ts";
import { mayBeAmbiguous, refuseAmbiguous } from "./ambiguity.ts";
import { columnNames } from "./fields.ts";
import { hasUnexpectedType, needsCurrentTypes } from "./outdated-types.ts";
import { keepTranslation, preparedTranslation } from "./prepared.ts";
import { measurementNames, type Query, queryOf } from "./query.ts";
import { translate } from "./translate.ts";

/**
 * Runs one query for each measurement that the statement reads, and adds its name to `done`. If cached types are in doubt, it
 * continues with current ones, at most once.
 */
export async function* runSelect(
  select: Select,
  context: StatementContext,
  done: Set<string> = new Set(),
): AsyncGenerator<Table> {
  try {
    const prepared = preparedTranslation(select, context);
    const query = prepared?.query ?? (await queryOf(select, context));
    if (needsCurrentTypes(query) && context.names.stopReusing()) return yield* runSelect(select, context, done);
    if (mayBeAmbiguous(query)) await refuseAmbiguous(query, "answer", context);
    const names = measurementNames(query);
    const key = names.length === 1 ? preparedKeyOf(select) : undefined;
    const columns = [query.timeColumn, ...columnNames(query.fields, query.timeColumn)];
    const isInteger = query.fields.map(({ type }) => type === "integer");
    for (const name of select.descending === true ? names.toReversed() : names) {
      if (done.has(name)) continue;
      if (context.pacer.isDue) await context.pacer.pace();
      const tree = prepared === undefined ? translateAndKeep(query, name, context) : prepared.tree;
      if (tree === undefined) continue;
      // The translation depends on the names that exist, so its plan is kept only while it stays the same.
      if (key !== undefined) setPreparedKey(tree, key);
      const result = await context.query(tree);
      const { columns: typed, batches } = result;
      if (hasUnexpectedType(query, name, result) && context.names.stopReusing()) {
        await batches[Symbol.asyncIterator]().return?.();
        return yield* runSelect(select, context, done);
      }
      done.add(name);
      const types = typed.map((column) => typeName(seriesTypeOf(column)));
      const asDoubles = query.fields.flatMap(({ expression, type }, at) =>
        type === "integer" && (types[at] === "DOUBLE" || isSum(expression)) ? at : [],
      );
      const warn = (at: number): void =>
        context.warn(
          `rounded integers beyond ±2^53 in the column ${columns[at + 1]} of ${name}: their last digits may be wrong`,
        );
      const checked = asDoubles.length === 0 ? batches : reportingRounding(batches, asDoubles, warn);
      yield { name, columns, types, isInteger, keys: query.keys, zone: select.zone, batches: checked };
    }
  } catch (error) {
    if (!hasCode(error, "SQL_SEMANTIC", "TYPE_MISMATCH") || !context.names.stopReusing()) throw error;
    yield* runSelect(select, context, done);
  }
}

function translateAndKeep(query: Query, measurement: string, context: Context): SelectStatement | undefined {
  const tree = query.fields.length === 0 ? undefined : translate(query, measurement, context);
  if (tree !== undefined) keepTranslation(query, tree);
  return tree;
}

/** Sums of integers are computed as DOUBLE, and cast back. Arithmetic and `fill` return the DOUBLE itself. */
function isSum(expression: Expression): boolean {
  return expression.kind === "call" && (expression.name === "sum" || expression.name === "cumulative_sum");
}

/** Calls `warn` for the columns at these positions that have more digits than a DOUBLE. */
async function* reportingRounding(
  batches: AsyncIterable<ColumnBatch>,
  positions: readonly number[],
  warn: (at: number) => void,
): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    for (const at of positions) if (hasUnsafeInteger(batch, at)) warn(at);
    yield batch;
  }
}

function hasUnsafeInteger({ rows, columns }: ColumnBatch, at: number): boolean {
  const column = columns[at];
  if (column?.type !== DataType.DOUBLE && column?.type !== DataType.INT64) return false;
  for (let row = 0; row < rows; row++)
    if (Math.abs(Number(column.values[row])) > Number.MAX_SAFE_INTEGER && isPresent(column, row)) return true;
  return false;
}
