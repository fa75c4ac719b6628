/* Reads single series beside the input of a query: its reference series, and the later readings of slow meters. */

import { RingtideError, splitSeries } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { NOWHERE } from "@ringtide/sql";
import { columnAt, commonType, concatBatches, DataType, MAX_TIME, type SeriesType, timeAt } from "@ringtide/tsfile";
import { batchBytes } from "../columns.ts";
import { isMeter } from "../held-model.ts";
import type { HoldStep, RowColumn, Rows, RowsPlan } from "../model.ts";
import { joinReference, type ReferencePoints } from "../operators/held/reference-join.ts";
import type { ReadLaterPoints } from "../operators/meters/meter-columns.ts";
import { type PartitionedBatch, partitioned } from "../partitions.ts";
import { sourceOfDevices } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import type { QueryRun } from "./reply.ts";

/** Sends the fragments of a plan and merges the responses, without running its steps. */
type ReadGroups = (run: QueryRun, plan: RowsPlan) => Promise<Rows>;

/** Fills the columns of the reference series, which the devices lack. Throws PATH_NOT_FOUND if one does not exist. */
export async function addReferences(input: Rows, step: HoldStep, run: QueryRun, readGroups: ReadGroups): Promise<Rows> {
  if (step.references === undefined) return input;
  const { paths, isSampled } = step.references;
  let rows = input;
  for (const path of paths) {
    // The reference is the only item of its own request, and a meter needs its readings around the range.
    const meter = rows.columns
      .filter(({ key }) => key === path)
      .map(({ item }) => step.holdings[item])
      .find(isMeter);
    const { type, eras } = await readReference(path, { ...step, holdings: [meter] }, run, readGroups);
    const places = rows.columns.flatMap(({ key }, at) => (key === path ? [at] : []));
    const source = splitSeries(path).measurement;
    const columns = rows.columns.map((column) =>
      column.key === path ? { ...column, type, isMissing: false, source } : column,
    );
    const types = columns.map((column) => column.type);
    rows = { ...rows, columns, batches: joinReference(rows.batches, { eras, types, places, isSampled }, run.pacer) };
  }
  return rows;
}

async function readReference(
  path: string,
  step: HoldStep,
  run: QueryRun,
  readGroups: ReadGroups,
): Promise<{ readonly type: SeriesType; readonly eras: readonly ReferencePoints[] }> {
  // The step makes the fragment read the same range as those of the devices, with the points before it.
  const { columns, batches } = await readGroups(run, { ...planOfSeries(path, ALL_TIMES, run), steps: [step] });
  const type = columns[0]?.type;
  if (type === undefined)
    throw new RingtideError("PATH_NOT_FOUND", `the reference series ${path} does not exist`, {
      details: { paths: [path] },
    });
  const buffered: PartitionedBatch[] = [];
  for await (const batch of batches) {
    run.budget.reserve(
      batchBytes(batch),
      `the points of the reference series ${path} are buffered: narrow the time range`,
    );
    if (batch.rows > 0) buffered.push(partitioned(batch));
  }
  const eras = Array.from(Map.groupBy(buffered, ({ times }) => times.base).values(), (parts) => {
    const all = partitioned(concatBatches(parts));
    return { times: all.times, values: columnAt(all, 0) };
  });
  return { type, eras };
}

export function laterPointsReader(query: QueryRun, readGroups: ReadGroups): ReadLaterPoints {
  return async (path, after, add) => {
    // A split repeats the request, which must then continue behind the points that were added.
    let last = after;
    return await query.followUp(async (run) => {
      if (last === MAX_TIME) return true;
      const { columns, batches } = await readGroups(run, planOfSeries(path, { from: last + 1n, to: MAX_TIME }, run));
      if (columns.length !== 1 || commonType((columns[0] as RowColumn).type, DataType.DOUBLE) === undefined)
        return false;
      for await (const batch of batches) {
        if (batch.rows === 0) continue;
        const points = partitioned(batch);
        if (!add(points)) break;
        last = timeAt(points.times, points.rows - 1);
      }
      return true;
    });
  };
}

function planOfSeries(path: string, range: TimeRange, run: QueryRun): RowsPlan {
  const { device, measurement } = splitSeries(path);
  const expression = { kind: "series", path: { text: measurement, place: NOWHERE } } as const;
  const item = { expression, alias: undefined };
  const source = sourceOfDevices([device], [item], run);
  return {
    source: { ...source, range, byDevice: false, keepsMissing: true },
    replicaSteps: [],
    merge: { by: "time" },
    descending: false,
    steps: [],
  };
}
