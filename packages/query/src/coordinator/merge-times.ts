import { type ColumnBatch, DataType } from "@ringtide/tsfile";
import { projectColumns } from "../columns.ts";
import { type KeyedColumn, type RowColumn, type Rows, type RowsPlan, WHOLE, type WindowsStep } from "../model.ts";
import { aggregateColumns, keyedColumns, SentColumns, seriesKey } from "../operators/aggregate-columns.ts";
import { levelColumns } from "../operators/level.ts";
import { mergeByTime } from "../operators/merge.ts";
import { filtersOnCoordinator, isSelected } from "../series.ts";
import type { GroupReply, QueryRun } from "./reply.ts";

/** Merges the groups' rows into one row per distinct timestamp, with their columns concatenated in group order. */
export function mergeTimes({ budget, pacer }: QueryRun, plan: RowsPlan, replies: readonly GroupReply[]): Rows {
  const { replicaSteps, descending } = plan;
  const windows = replicaSteps.find((step) => step.kind === "windows");
  const parts = replies
    .map((reply) => (windows === undefined ? seriesOf(reply, plan) : functionsOf(reply, windows)))
    .filter(({ columns }) => columns.length > 0);
  const streams = parts.map(({ columns, batches }) => ({ types: columns.map(({ type }) => type), batches }));
  return {
    columns: parts.flatMap(({ columns }) => columns),
    batches: mergeByTime(streams, { descending, budget, pacer }),
  };
}

/** The column that marks the timestamps at which the filter holds. */
const MARK: RowColumn = { name: "", type: DataType.BOOLEAN, aggregate: undefined, item: WHOLE, key: "" };

function seriesOf(reply: GroupReply, { source, replicaSteps, steps }: RowsPlan): Rows {
  const marks = replicaSteps.some(({ kind }) => kind === "mark");
  // If the coordinator evaluates the filter, it also needs the filter's series.
  const sendsAll = !marks && filtersOnCoordinator({ source, steps });
  const sent = sendsAll ? reply.series : reply.series.filter((series) => isSelected(series, source));
  const columns = sent.map((series): RowColumn => {
    const { path, type } = series;
    return { name: path, type, aggregate: undefined, item: WHOLE, key: path, series };
  });
  if (marks && reply.group === source.filterGroup) columns.push(MARK);
  return { columns, batches: reply.batches() };
}

function functionsOf(reply: GroupReply, { items, levels }: WindowsStep): Rows {
  const columns = aggregateColumns(items, reply.series, levels !== undefined);
  const ofSeries = keyedColumns(columns, reply.series, levels);
  const keyed: readonly KeyedColumn[] = levels === undefined ? ofSeries : levelColumns(ofSeries);
  return {
    columns: keyed.map(({ aggregate, item, key, type }) => ({ name: key, type, aggregate, item, key })),
    batches: inOrderOf(keyed, reply, levels),
  };
}

/** Reorders a group's batches to match `columns`. The first batch of each replica names its columns. */
async function* inOrderOf(
  columns: readonly KeyedColumn[],
  reply: GroupReply,
  levels: readonly number[] | undefined,
): AsyncGenerator<ColumnBatch> {
  let places: readonly number[] | undefined;
  for (let rows = await reply.nextRows(); rows !== undefined; rows = await reply.nextRows()) {
    if (rows.columns !== undefined) {
      const sent = new SentColumns(reply.group, rows.columns, (at) => seriesKey(reply.series[at], levels));
      places = columns.map((column, at) => sent.placeOf(column, at));
    }
    yield places === undefined ? rows.batch : projectColumns(rows.batch, places);
  }
}
