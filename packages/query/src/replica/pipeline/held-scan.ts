/* The source of the pipeline for aggregates of held values: look back → hold → filter → compute the arguments. */

import type { ScanBatch, ScanRequest } from "@ringtide/engine";
import type { Column } from "@ringtide/tsfile";
import { MAX_TIME, MIN_TIME, rowNumbers } from "@ringtide/tsfile";
import { batchBytes } from "../../columns.ts";
import type { ProgramRun } from "../../expressions/bound.ts";
import { runAll } from "../../expressions/run.ts";
import type { Hold } from "../../functions/accumulator.ts";
import type { HeldAggregation, TimelineSpec } from "../../held-model.ts";
import { type ComputedMask, conditionsMask } from "../../operators/filter.ts";
import { type HeldBatch, HeldRows } from "../../operators/held/held-rows.ts";
import { meterBase, type PackedLevels } from "../../operators/meters/levels.ts";
import type { ReportedSeries } from "../../operators/meters/reports.ts";
import { Parts } from "../../operators/parts.ts";
import type { ScanContext } from "../resolve.ts";
import type { HeldInputs } from "./held-inputs.ts";
import { HeldSums, suitsHeldSums } from "./held-sums.ts";
import { fillMargins, scanLastRows } from "./look-back.ts";
import { type MarginLevels, Margins } from "./meter-margins.ts";
import { MeterSums } from "./meter-sums.ts";
import { maskedRows, type Shape } from "./shapes.ts";

/** The memory that is carried for each device and column. It may take an eighth of the query's memory. */
const STATE_BYTES = 48;
/** The same for the margins and undecided levels of a steady meter. An erratic one takes up to ten times as much. */
const METER_BYTES = 3072;
const MEMORY_PARTS = 8;

interface HeldScan extends Pick<ScanRequest, "range" | "needsDevice"> {
  readonly paths: readonly string[];
  readonly shapes: readonly Shape[];
  /** A worker thread gets them from the event loop, because it can read only its own range. */
  readonly surroundings?: Surroundings | undefined;
}

/** What a scan needs from outside its range. */
export interface Surroundings {
  /** The last point of each series before the range. */
  readonly earlier: readonly ScanBatch[];
  readonly before: MarginLevels;
  readonly after: MarginLevels;
  readonly sizeBytes: number;
}

export async function readSurroundings(
  context: ScanContext,
  request: ScanRequest,
  shapes: readonly Shape[],
): Promise<Surroundings> {
  const margins = marginsOf(context, request, shapes, true);
  const earlier = await Array.fromAsync(rowsBefore(context, request, shapes, margins));
  const before = margins.levels();
  const after = await levelsAfter(context, request, shapes);
  const numbers = [...before, ...after].flat().reduce((sum, levels) => sum + (levels?.length ?? 0), 0);
  return { earlier, before, after, sizeBytes: earlier.reduce((sum, batch) => sum + batchBytes(batch), 8 * numbers) };
}

async function* rowsBefore(
  context: ScanContext,
  request: ScanRequest,
  shapes: readonly Shape[],
  margins: Margins,
): AsyncGenerator<ScanBatch> {
  const before = { ...request, range: { from: MIN_TIME, to: request.range.from - 1n }, descending: true };
  if (Array.from(new Set(shapes)).every(({ held }) => held?.hasOnlyMeters === true))
    await fillMargins(context, before, margins.of);
  else yield* scanLastRows(context, before, margins.of);
}

async function levelsAfter(
  context: ScanContext,
  request: ScanRequest,
  shapes: readonly Shape[],
): Promise<MarginLevels> {
  if (shapes.every(({ held }) => held?.meters.length === 0)) return [];
  const margins = marginsOf(context, request, shapes, false);
  await fillMargins(context, { ...request, range: { from: request.range.to + 1n, to: MAX_TIME } }, margins.of);
  return margins.levels();
}

function marginsOf(
  { fragment }: ScanContext,
  { range }: ScanRequest,
  shapes: readonly Shape[],
  isBefore: boolean,
): Margins {
  const meters = shapes.map(({ held }) => held?.meterSeries ?? []);
  return new Margins(meters, meterBase(range, (fragment.held as HeldAggregation).now), isBefore);
}

/** Yields the inputs of `HeldInputs.calls`. The result does not depend on how a range is divided into scans. */
export async function* scanHeld(
  context: ScanContext,
  scan: HeldScan,
  held: HeldAggregation,
): AsyncGenerator<ScanBatch> {
  const { operation } = context.fragment;
  const timeline = { ...held, range: scan.range, windows: "windows" in operation ? operation.windows : undefined };
  if (scan.surroundings !== undefined) return yield* scanSome(context, scan, timeline, 0, scan.paths.length);
  for (let first = 0, end = 0; first < scan.paths.length; first = end) {
    if (scan.needsDevice?.(first) === false) return;
    for (let bytes = 0; end < scan.paths.length && bytes < context.budget.maxBytes / MEMORY_PARTS; end++) {
      const inputs = scan.shapes[end]?.held;
      bytes += STATE_BYTES * (1 + (inputs?.columns.length ?? 0)) + METER_BYTES * (inputs?.meters.length ?? 0);
    }
    yield* scanSome(context, scan, timeline, first, end);
  }
}

/** Scans the devices [first, end). */
async function* scanSome(
  context: ScanContext,
  { paths, shapes, range, needsDevice, surroundings }: HeldScan,
  timeline: TimelineSpec,
  first: number,
  end: number,
): AsyncGenerator<ScanBatch> {
  const { budget, signal } = context;
  let chargedBytes = 0;
  const charge: Hold = (bytes) => {
    chargedBytes += bytes;
    budget.reserve(bytes);
  };
  let before: MarginLevels = [];
  const ofShapes = new Map<Shape | undefined, ShapeOperators>();
  const slots = new Uint32Array(end - first);
  for (const [shape, devices] of Map.groupBy(rowNumbers(first, end), (device) => shapes[device] as Shape)) {
    for (let slot = 0; slot < devices.length; slot++) slots[(devices[slot] as number) - first] = slot;
    const levelsBefore = (series: number, device: number) => before[series]?.[device - first];
    ofShapes.set(shape, operatorsFor(context, timeline, { shape, devices, paths, levelsBefore, charge }));
  }
  const request = {
    // The engine recognizes a list that it has seen before.
    devices: slots.length === paths.length ? paths : paths.slice(first, end),
    seriesOf: (at: number) => (shapes[first + at] as Shape).stored,
    range,
    needsDevice: needsDevice && ((at: number) => needsDevice(first + at)),
    signal,
  };
  const own = shapes.slice(first, end);
  const operatorsOf = ({ runs }: ScanBatch) => ofShapes.get(own[runs.ids[0] as number]) as ShapeOperators;
  const margins = marginsOf(context, request, surroundings === undefined ? own : [], true);
  for await (const batch of surroundings?.earlier ?? rowsBefore(context, request, own, margins))
    yield* operatorsOf(batch).rows?.add(batch, slots) ?? [];
  before = surroundings?.before ?? margins.levels();
  for await (const batch of context.reader.scan(request) as AsyncGenerator<ScanBatch>) {
    const { rows, meters } = operatorsOf(batch);
    if (rows !== undefined) yield* rows.add(batch, slots);
    for (const sums of meters) yield* sums.add(batch, slots);
  }
  const after = surroundings?.after ?? (await levelsAfter(context, request, own));
  for (const { rows, meters } of ofShapes.values()) {
    if (rows !== undefined) yield* rows.finish(needsDevice);
    for (const sums of meters)
      yield* sums.finish((device) =>
        needsDevice?.(device) === false ? undefined : after[sums.input]?.[device - first],
      );
  }
  budget.release(chargedBytes);
}

interface ShapeOperators {
  readonly rows: HeldExpressions | HeldSums | undefined;
  readonly meters: readonly MeterSums[];
}

interface ShapeDevices {
  readonly shape: Shape;
  /** Positions in `paths`. */
  readonly devices: readonly number[];
  readonly paths: readonly string[];
  readonly levelsBefore: (series: number, device: number) => PackedLevels | undefined;
  readonly charge: Hold;
}

function operatorsFor(
  context: ScanContext,
  timeline: TimelineSpec,
  { shape, devices, paths, levelsBefore, charge }: ShapeDevices,
): ShapeOperators {
  const inputs = shape.held as HeldInputs;
  const seriesOf = (input: number): ReportedSeries => ({
    findings: context.findings,
    mayExpire: context.fragment.expired.length > 0,
    nameOf: (slot) => ({
      device: paths[devices[slot] as number] as string,
      measurement: shape.series[input]?.measurement ?? "",
    }),
  });
  const meters = inputs.meters.map((meter) => {
    const before = (device: number) => levelsBefore(meter.input, device);
    return new MeterSums(meter, { devices, inputs, series: seriesOf(meter.input), before, charge }, timeline);
  });
  if (inputs.hasOnlyMeters) return { rows: undefined, meters };
  const plain = suitsHeldSums(timeline) ? inputs.plainInputs : undefined;
  if (plain !== undefined) return { rows: new HeldSums(plain, devices, timeline, seriesOf), meters };
  const types = shape.series.map(({ type }) => type);
  const held = new HeldRows(timeline, types, inputs.columns, charge, seriesOf);
  return { rows: new HeldExpressions(context, inputs, devices, held, meters), meters };
}

/** Computes the filter and the arguments row by row, for the devices of one shape. */
class HeldExpressions {
  readonly #rows: HeldRows;
  readonly #deviceOfSlot: readonly number[];
  readonly #filter: ComputedMask | undefined;
  readonly #programs: readonly ProgramRun[];
  readonly #meters: readonly MeterSums[];
  readonly #parts: Parts;

  constructor(
    { pacer }: ScanContext,
    { filter, programs }: HeldInputs,
    devices: readonly number[],
    rows: HeldRows,
    meters: readonly MeterSums[],
  ) {
    this.#rows = rows;
    this.#meters = meters;
    this.#filter = filter && conditionsMask("and", [filter]);
    this.#programs = programs.map((program) => program.begin());
    this.#parts = new Parts(pacer);
    this.#deviceOfSlot = devices;
    for (const slot of devices.keys()) this.#rows.reset(slot);
  }

  add(batch: ScanBatch, slots: Uint32Array): AsyncGenerator<ScanBatch> {
    return this.#inputsOf(this.#rowsOf(batch, slots));
  }

  /** Adds the time after the last points. */
  finish(needsDevice: HeldScan["needsDevice"]): AsyncGenerator<ScanBatch> {
    return this.#inputsOf(this.#lastRows(needsDevice));
  }

  *#rowsOf(batch: ScanBatch, slots: Uint32Array): Generator<HeldBatch> {
    const { count, ids, from, to } = batch.runs;
    this.#rows.begin(batch);
    for (let run = 0; run < count; run++)
      yield* this.#rows.add(slots[ids[run] as number] as number, from[run] as number, to[run] as number);
    yield* this.#rows.flush();
  }

  *#lastRows(needsDevice: HeldScan["needsDevice"]): Generator<HeldBatch> {
    this.#rows.begin();
    for (const [slot, device] of this.#deviceOfSlot.entries())
      if (needsDevice?.(device) !== false) yield* this.#rows.finish(slot);
    yield* this.#rows.flush();
  }

  async *#inputsOf(batches: Iterable<HeldBatch>): AsyncGenerator<ScanBatch> {
    for (const all of batches) {
      const batch = this.#filter === undefined ? all : maskedRows(all, await this.#parts.mask(all, this.#filter));
      if (batch.rows === 0) continue;
      for (const sums of this.#meters) sums.addPassing(batch);
      const inputs = await this.#parts.columns(batch, (part) => runAll(this.#programs, part));
      const { rows, times, columns, runs } = batch;
      const ids = runs.ids.map((slot) => this.#deviceOfSlot[slot] as number);
      yield {
        kind: "rows",
        rows,
        times,
        columns: inputs.flatMap((input) => [input, columns.at(-1) as Column]),
        runs: { ...runs, ids },
        series: undefined,
      };
    }
  }
}
