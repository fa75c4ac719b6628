import { seriesTypeOf, typeName } from "@ringtide/tsfile";
import type { Select } from "../ast.ts";
import type { Context, Table } from "../context.ts";
import { columnNames } from "./fields.ts";
import { measurementNames, queryOf } from "./query.ts";
import { translate } from "./translate.ts";

/** Runs one query for each measurement that the statement reads. */
export async function* runSelect(select: Select, context: Context): AsyncGenerator<Table> {
  const query = await queryOf(select, context);
  const names = measurementNames(query);
  const columns = [query.timeColumn, ...columnNames(query.fields, query.timeColumn)];
  const isInteger = query.fields.map(({ type }) => type === "integer");
  for (const name of select.descending === true ? names.toReversed() : names) {
    if (context.pacer.isDue) await context.pacer.pace();
    const tree = query.fields.length === 0 ? undefined : translate(query, name, context);
    if (tree === undefined) continue;
    const { columns: typed, batches } = await context.query(tree);
    const types = typed.map((column) => typeName(seriesTypeOf(column)));
    yield { name, columns, types, isInteger, keys: query.keys, zone: select.zone, batches };
  }
}
