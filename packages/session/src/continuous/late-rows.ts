/*
 * Finds rows that arrive after the last run that covers their window. It counts the points of completed windows in a
 * sample of the devices, and counts them again later.
 */
import { asRingtideError, counted, ticksOf } from "@ringtide/common";
import { earlier } from "@ringtide/query";
import { expressionsOf, formatTimestamp, levelsOf, nodesOfTarget, type SelectStatement, seriesIn } from "@ringtide/sql";
import type { SessionServiceOptions } from "../options.ts";
import type { Chains } from "./chains.ts";
import type { SqlDefinition } from "./definition.ts";
import { callsIn } from "./dependences.ts";
import { type CountedSeries, countPoints, countSelect } from "./point-counts.ts";
import { actAsCreator, type Run, type RunParts } from "./run.ts";
import type { RunRange } from "./schedule.ts";

const PAUSE_MS = 60_000;
/** The run waits for the counts, so a slow one must not put the query behind its schedule. */
const COUNT_TIMEOUT_MS = 2000;
const SAMPLED_DEVICES = 100;
/** The counted range grows to this length, so that delays of many runs are found too. */
const MAX_RANGE_MS = 3_600_000;

interface Sample {
  readonly border: bigint;
  readonly range: RunRange;
  readonly points: ReadonlyMap<string, number>;
}

/** The checks of one query during one attempt. Their failures are logged, and never fail a run. */
export class LateRowChecks {
  readonly #options: SessionServiceOptions;
  readonly #parts: RunParts & { readonly chains: Chains };
  #sample: Sample | undefined;
  #notBeforeMs = 0;

  constructor(options: SessionServiceOptions, parts: RunParts & { readonly chains: Chains }) {
    this.#options = options;
    this.#parts = parts;
  }

  /** Returns a warning if it finds late rows. Call it after the run, so that no row that the run has seen looks late. */
  async check(run: Run): Promise<string | undefined> {
    const { clock, logger } = this.#options;
    const { assignment, definition, border, range } = run;
    // The clocks were set back, so the counted windows are computed again.
    if (this.#sample !== undefined && border <= this.#sample.border) this.#sample = undefined;
    if (clock.monotonicMs() < this.#notBeforeMs) return undefined;
    const { grid, schedule } = definition;
    const rows = grid.rowsOf(range);
    const end = earlier(rows.readEnd, grid.rowsOf(schedule.rangeOf(schedule.after(border))).start);
    if (rows.start >= rows.end || rows.start >= end) return undefined;
    const series = sampledSeries(definition);
    // A query in a chain recomputes the rows that its upstream queries add.
    if (series === undefined || this.#parts.chains.writersOf(definition.reads).length > 0) return undefined;
    try {
      return await this.#compare(run, series, { start: rows.start, end });
    } catch (error) {
      if (assignment.over.signal.aborted) throw error;
      // The next check starts with a short range again.
      this.#sample = undefined;
      logger.info("failed to check a continuous query for late rows", {
        name: assignment.query.order.name,
        reason: asRingtideError(error).message,
      });
      return undefined;
    } finally {
      this.#notBeforeMs = clock.monotonicMs() + PAUSE_MS;
    }
  }

  /** `completed` has the rows of this run that no later one reads. */
  async #compare(run: Run, series: CountedSeries, completed: RunRange): Promise<string | undefined> {
    const { precision } = this.#options;
    const { assignment, definition, border } = run;
    const { ask } = await actAsCreator(this.#options, this.#parts, assignment, definition, border, COUNT_TIMEOUT_MS);
    const count = (range: RunRange) => ask(countSelect(series, range), countPoints);
    const before = this.#sample;
    const recounted = before && (await count(before.range));
    const isGrowing = before !== undefined && completed.end - before.range.start <= ticksOf(MAX_RANGE_MS, precision);
    const range = { start: isGrowing ? before.range.start : completed.start, end: completed.end };
    this.#sample = { border, range, points: await count(range) };
    if (before === undefined || recounted === undefined) return undefined;
    let total = 0;
    for (const [device, points] of recounted) total += Math.max(0, points - (before.points.get(device) ?? points));
    if (total === 0) return undefined;
    const shown = (time: bigint): string => formatTimestamp(time, precision, assignment.query.order.zone);
    // No device is named, because users with MONITOR see this text even if they may not read the source.
    return `at least ${counted(total, "point")} from ${shown(before.range.start)} to ${shown(before.range.end)} arrived after the last run of their windows: compute that range with SELECT INTO, and create the query with a RESAMPLE FOR that covers the delay`;
  }
}

function sampledSeries({ statement, inexactness }: SqlDefinition): CountedSeries | undefined {
  const select = levelsOf(statement.body.select).at(-1) as SelectStatement;
  const expressions = expressionsOf(select);
  // The next reading of a meter makes a run rewrite earlier windows.
  const hasMeters = expressions.flatMap(callsIn).some((call) => call.function === "consumption");
  const paths = expressions
    .flatMap(seriesIn)
    .filter(
      ({ text, isTag, isReference }) => !isTag && !isReference && text !== "**" && nodesOfTarget(text).length === 1,
    );
  // A late row that WHERE excludes would not have changed the result.
  if (inexactness !== undefined || hasMeters || select.where !== undefined || paths.length === 0) return undefined;
  const items = Array.from(new Map(paths.map(({ text, place }) => [text, place])), ([text, place]) => ({
    expression: { kind: "series", path: { text, place } } as const,
    alias: undefined,
  }));
  return { ...select, items, limit: SAMPLED_DEVICES };
}
