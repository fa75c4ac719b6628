import { valuesIn } from "@ringtide/tsfile";
import type { StatementOf } from "../ast.ts";
import type { Context, Table } from "../context.ts";
import { measurementNames, type Query, queryOf } from "../select/query.ts";
import { translate } from "../select/translate.ts";
import { streamedTable } from "./tables.ts";

/** Lists the steps of each measurement's query, in the single column that InfluxDB uses for its own plans. */
export async function* runExplain(
  { select, analyze }: StatementOf<"explain">,
  context: Context,
): AsyncGenerator<Table> {
  const lines = planLines(await queryOf(select, context), analyze, context);
  const table = streamedTable(undefined, analyze ? "EXPLAIN ANALYZE" : "QUERY PLAN", lines, { limit: 0, offset: 0 });
  yield { ...table, keepsEmpty: true };
}

async function* planLines(query: Query, analyze: boolean, context: Context): AsyncGenerator<readonly string[]> {
  for (const name of query.fields.length === 0 ? [] : measurementNames(query)) {
    if (context.pacer.isDue) await context.pacer.pace();
    const select = translate(query, name, context);
    if (select === undefined) continue;
    const { columns, batches } = await context.query({ kind: "explain", analyze, select });
    yield [`MEASUREMENT: ${name}`];
    for await (const batch of batches) {
      const [steps = [], places = [], ...figures] = batch.columns.map((column) => valuesIn(column));
      yield steps.map((step, row) => {
        const known = figures.map((values, at) =>
          values[row] === null ? "" : `, ${columns[at + 2]?.name}=${values[row]}`,
        );
        return `  ${step} (${places[row]}${known.join("")})`;
      });
    }
  }
}
