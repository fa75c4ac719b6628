import type { SelectStatement } from "@ringtide/sql";
import { type ColumnBatch, DataType, typedAs } from "@ringtide/tsfile";
import type { QueryResult, ResultSet } from "../../api.ts";
import { projectColumns } from "../../columns.ts";
import type { RowColumn } from "../../model.ts";
import { addWindowEnds, withoutWindowEnds } from "../../operators/window-ends.ts";
import { sourceOfColumn } from "../../series.ts";
import type { SetRows } from "../../set-batch.ts";
import { closingBatches, type QueryRun } from "../reply.ts";
import type { WatchedSteps } from "../watched-steps.ts";
import { withKeyColumns } from "./each-set.ts";
import { notedBatches } from "./notes.ts";
import { selectSets } from "./select-sets.ts";

/** Runs a SELECT with ALIGN BY TAGS. With `watched`, its steps are measured. */
export async function executeSets(
  run: QueryRun,
  statement: SelectStatement,
  watched: WatchedSteps | undefined,
): Promise<ResultSet & Pick<QueryResult, "sources">> {
  const { isAggregated, windows, ...selected } = await selectSets(run, withoutWindowEnds(statement), watched);
  const rows = addWindowEnds(selected, statement, { windows }) as SetRows;
  const { takesSets = false } = run.options;
  const keys = takesSets ? [] : (statement.alignByTags?.keys ?? []);
  const places = rows.columns.flatMap(({ isHidden }, at) => (isHidden === true ? [] : [at]));
  const shown = places.map((at) => rows.columns[at] as RowColumn);
  const hasTime = !isAggregated || windows !== undefined || statement.alignByTags?.rowTime !== undefined;
  // Front ends that take sets have resolved the names themselves. SELECT INTO, which also lists devices, has not.
  const needsNotes = run.answers.hasNotes && (!takesSets || run.options.listsDevices === true);
  const read = needsNotes ? await notedBatches(run, statement, rows) : rows.batches;
  async function* batches(): AsyncGenerator<ColumnBatch> {
    for await (const batch of read)
      for (const [part, tags] of withKeyColumns(batch, [...keys.keys()])) {
        const { columns } = projectColumns(part, places);
        if (takesSets) yield { ...part, columns };
        else yield { rows: part.rows, times: hasTime ? part.times : undefined, columns: [...tags, ...columns] };
        if (run.pacer.isDue) await run.pacer.pace();
      }
  }
  const columns = shown.map((column) => ({ name: column.name, ...typedAs(column.type) }));
  const sourced = shown.map((column) => ({
    ...{ name: column.name, ...typedAs(column.type) },
    series: sourceOfColumn(column) ?? column.key,
    isMissing: column.isMissing === true,
  }));
  return {
    columns: [...keys.map((name) => ({ name, ...typedAs(DataType.TEXT) })), ...columns],
    hasTime,
    descending: statement.descending,
    timesOrdered: false,
    operation: operationOf(isAggregated, windows !== undefined, statement.fill.length > 0),
    batches: closingBatches(run, batches()),
    sources: () => ({ columns: sourced, devices: undefined, series: [] }),
  };
}

function operationOf(isAggregated: boolean, hasWindows: boolean, isFilled: boolean): ResultSet["operation"] {
  if (hasWindows) return isFilled ? "GROUP_BY_FILL" : "GROUPBYTIME";
  return isAggregated ? "AGGREGATION" : isFilled ? "FILL" : "QUERY";
}
