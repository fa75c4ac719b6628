import { type ExplainStatement, type SelectStatement, seriesIn } from "@ringtide/sql";
import { type ColumnBatch, columnFromValues, DataType, type Value } from "@ringtide/tsfile";
import type { ResultColumn, ResultSet } from "../api.ts";
import type { Rows, RowsPlan, Step } from "../model.ts";
import { withoutWindowEnds } from "../operators/window-ends.ts";
import { describeStep } from "../plan/describe.ts";
import { planOf } from "../plan/plan.ts";
import { withChosenSeries } from "./chosen-series.ts";
import { withFirstPoint } from "./clock.ts";
import { type QueryRun, showResult } from "./reply.ts";
import { selectSets } from "./sets/select-sets.ts";
import type { WatchedSteps } from "./watched-steps.ts";

/** Runs a plan. Passed in to avoid an import cycle. */
type RunRows = (run: QueryRun, plan: RowsPlan, watch: (rows: Rows, step: Step | undefined) => Rows) => Promise<Rows>;

const { TEXT, INT64, DOUBLE } = DataType;
const PLAN: readonly ResultColumn[] = [
  { name: "step", type: TEXT },
  { name: "where", type: TEXT },
  { name: "series", type: INT64 },
];
const FIGURES: readonly ResultColumn[] = [
  { name: "blocksRead", type: INT64 },
  { name: "blocksSkipped", type: INT64 },
  { name: "rows", type: INT64 },
  { name: "bytes", type: INT64 },
  { name: "ms", type: DOUBLE },
];

/** A row's values in column order. Omitted trailing values are null. */
type Line = readonly (Value | undefined)[];

/** Lists a query's steps, where each runs, and how many series it reads. ANALYZE runs it and adds statistics. */
export async function explain(
  run: QueryRun,
  { select, analyze }: ExplainStatement,
  steps: WatchedSteps,
  runRows: RunRows,
): Promise<ResultSet> {
  const { batches, below: stepsBelow } = await watchedRows(run, select, steps, runRows);
  if (analyze) for await (const _ of batches) await run.pacer.pace();
  const { groups, series, bytes, blocks } = run.received;
  await run.close();
  const where = groups === 1 ? "a replica of 1 group" : `replicas of ${groups} groups`;
  const below = stepsBelow.map((step): Line => [describeStep(step), where]);
  const above = steps.figures.map(
    ({ name, rows, ms }): Line => [name, "this node", undefined, undefined, undefined, BigInt(rows), undefined, ms],
  );
  const counted = blocks === undefined ? [] : [BigInt(blocks.decoded), BigInt(blocks.inRange - blocks.decoded)];
  const [read, skipped] = counted;
  const scan: Line = ["scan", where, BigInt(series), read, skipped, undefined, BigInt(bytes)];
  const keys = [...new Set(seriesIn(select.tagCondition).map(({ text }) => text))];
  const choice: Line[] = keys.length === 0 ? [] : [[`choose series by the tags ${keys.join(", ")}`, where]];
  const lines: Line[] = [...choice, scan, ...below, ...above];
  return table(
    analyze ? [...PLAN, ...FIGURES] : PLAN,
    lines.filter(([name]) => name !== undefined),
  );
}

async function watchedRows(
  run: QueryRun,
  select: SelectStatement,
  steps: WatchedSteps,
  runRows: RunRows,
): Promise<Pick<RowsPlan, "below"> & Pick<Rows, "batches">> {
  if (select.alignByTags !== undefined) return await selectSets(run, withoutWindowEnds(select), steps);
  const chosen = await withChosenSeries(run, select);
  const asked = await withFirstPoint(run, chosen, (first, plan) => runRows(first, plan, (rows) => rows));
  const plan = planOf(asked, run.cluster, run.options);
  const { batches } = await runRows(run, plan, (rows, step) => steps.watch(plan, rows, step));
  return { batches, below: plan.below };
}

function table(columns: readonly ResultColumn[], lines: readonly Line[]): ResultSet {
  async function* batches(): AsyncGenerator<ColumnBatch> {
    const values = columns.map(({ type }, at) =>
      columnFromValues(
        type,
        lines.map((line) => line[at]),
      ),
    );
    yield { rows: lines.length, times: undefined, columns: values };
  }
  return { ...showResult(columns), batches: batches() };
}
