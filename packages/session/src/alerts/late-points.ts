/*
 * Finds the points that have missed the windows of a rule. Before each run, it reads the changes since the previous one:
 * a point among them is late if neither this run nor a later one includes it.
 */
import type { BlindSpots, Position } from "@ringtide/cluster";
import { PathPattern, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { callsIn } from "@ringtide/sql";
import type { RunTimes } from "../continuous/schedule.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { WorkingQuery } from "../queries.ts";
import type { Rule } from "./definition.ts";
import type { LatePoints } from "./late-windows.ts";
import { newestTimes, patternsOf, watchedSeriesOf } from "./series-reads.ts";

/** Agents such as Telegraf buffer their points for about 10 s, which is no late batch. */
export const BATCH_MS = 15_000;

export interface Checkpoint {
  readonly position: Position;
  /** The latest run that was due when the position was taken. */
  readonly run: bigint;
}

interface FoundPoints extends LatePoints {
  /** False if they may have been on time, because the changes are coarse or cover several runs. */
  readonly isCertain: boolean;
}

export interface LateFindings {
  /** The certain ones come first. */
  readonly batches: readonly FoundPoints[];
  /** The earliest time at which any device has changed, if that is not a recent one. */
  readonly changedFrom: bigint | undefined;
  readonly checkpoint: Checkpoint;
}

export function savedCheckpoint(saved: BlindSpots | undefined): Checkpoint | undefined {
  if (saved?.position === undefined || saved.checkedRun === undefined) return undefined;
  return { position: saved.position, run: BigInt(saved.checkedRun) };
}

/** Call it before the query of the run at `at`, which then sees every point up to the new checkpoint. */
export async function findLatePoints(
  { cluster, precision }: SessionServiceOptions,
  query: WorkingQuery,
  { rule, schedule, at }: { readonly rule: Rule; readonly schedule: RunTimes; readonly at: bigint },
  previous: Checkpoint | undefined,
): Promise<LateFindings> {
  const { when, forTicks = 0n, overTicks, everyTicks } = rule.statement;
  const how = { deadline: query.options.deadline, signal: query.options.signal };
  const run = schedule.upTo(cluster.time.nowTicks());
  if (previous === undefined)
    return { batches: [], changedFrom: undefined, checkpoint: { position: await cluster.changes.now(how), run } };

  const closed = at - overTicks;
  const closedBefore = previous.run + everyTicks - overTicks;
  // `last_value` skips the earlier points of a batch even within the window.
  const skipsPoints = callsIn(when).some((call) => call.function === "last_value");
  const skipped = earlier(previous.run, at - everyTicks) - ticksOf(BATCH_MS, precision);
  const maxTime = skipsPoints ? later(closed, skipped) : closed;
  const patterns = watchedSeriesOf(rule)
    .flatMap((series) => patternsOf(rule, series))
    .map((pattern) => new PathPattern(`${pattern}!`));
  const { devices, position } = await cluster.changes.since(
    { position: previous.position, patterns, maxTime, onlySpans: true },
    how,
  );
  const checkpoint = { position, run };
  const changed = devices.flatMap(({ device, spans, isExact }) => {
    const first = spans[0];
    const last = spans.at(-1);
    return first === undefined || last === undefined ? [] : { device, from: first.from, to: last.to, isExact };
  });
  if (changed.length === 0) return { batches: [], changedFrom: undefined, checkpoint };

  // The changes may be those of other measurements, or of series that WHERE excludes.
  const changedFrom = changed.map(({ from }) => from).reduce(earlier);
  const upTo = earlier(maxTime, changed.map(({ to }) => to).reduce(later));
  const names = changed.map(({ device }) => device);
  const old = await newestTimes(query, rule, { after: changedFrom - 1n, upTo, devices: names });
  const ofRule = changed.filter(({ device, from }) => (old.get(device) ?? from - 1n) >= from);
  const now = cluster.time.nowTicks();
  const newestOf = await newestTimes(query, rule, { upTo: now, devices: ofRule.map(({ device }) => device) });
  const batches = ofRule.flatMap(({ device, from, to, isExact }): FoundPoints[] => {
    const newest = newestOf.get(device) ?? to;
    // A sender with a constant delay has no batches, and one that is shorter than FOR cannot hide an event.
    const isBatch =
      skipsPoints && from <= skipped && newest > skipped && newest - from > later(forTicks, 2n * everyTicks);
    if (from > closed && !isBatch) return [];
    return [{ device, from, to, newest, isCertain: isExact && (from <= closedBefore || isBatch) }];
  });
  return { batches: batches.sort((a, b) => Number(b.isCertain) - Number(a.isCertain)), changedFrom, checkpoint };
}
