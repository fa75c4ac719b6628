import { type Column, columnFromValues, MAX_TIME, MIN_TIME, timesFromBigints, type Value } from "@ringtide/tsfile";
import type { Fragment, ResolvedSeries } from "../model.ts";
import { interpolate, ruleFor } from "../operators/fill.ts";
import { encodeRows } from "../wire/rows.ts";
import { nearestPoint } from "./nearest-point.ts";
import { type ReplicaContext, readTogether } from "./resolve.ts";

type FillOperation = Extract<Fragment["operation"], { kind: "fill" }>;

/** Sends one row at the FILL timestamp, in which series without a point there are filled. */
export async function* runFill(
  context: ReplicaContext,
  operation: FillOperation,
  series: readonly ResolvedSeries[],
): AsyncGenerator<Uint8Array> {
  if (series.length === 0) return;
  for await (const part of readTogether(context, series)) {
    const columns: Column[] = [];
    for (const one of part.series) {
      await context.pacer.pace();
      columns.push(columnFromValues(one.type, [await filledValue(context, operation, one)]));
    }
    yield* encodeRows(part.device, { rows: 1, times: timesFromBigints([operation.time]), columns });
  }
}

async function filledValue(
  context: ReplicaContext,
  operation: FillOperation,
  series: ResolvedSeries,
): Promise<Value | undefined> {
  const { time } = operation;
  const rule = ruleFor(operation.rules, series.type);
  const from = rule === undefined ? time : boundOf(time, rule.before, -1n);
  const before = await nearestPoint(context, series, { from, to: time }, true);
  if (before?.time === time || rule === undefined) return before?.value;
  if (rule.method === "previous") return before?.value;
  if (before === undefined || time === MAX_TIME) return undefined;
  const after = await nearestPoint(context, series, { from: time + 1n, to: boundOf(time, rule.after, 1n) }, false);
  if (after === undefined) return undefined;
  return rule.method === "untilLast" ? before.value : interpolate(series.type, rule.method, [before, after], time);
}

function boundOf(time: bigint, distance: bigint | undefined, sign: bigint): bigint {
  const limit = sign < 0n ? MIN_TIME : MAX_TIME;
  if (distance === undefined) return limit;
  const bound = time + sign * distance;
  return bound < MIN_TIME || bound > MAX_TIME ? limit : bound;
}
