/* The source of the pipeline for aggregates of held values: look back → hold → filter → compute the arguments. */

import type { ScanBatch, ScanRequest } from "@ringtide/engine";
import type { Column } from "@ringtide/tsfile";
import { MIN_TIME, rowNumbers } from "@ringtide/tsfile";
import type { ProgramRun } from "../../expressions/bound.ts";
import { runAll } from "../../expressions/run.ts";
import type { Hold } from "../../functions/accumulator.ts";
import type { HeldAggregation, TimelineSpec } from "../../held-model.ts";
import { type ComputedMask, conditionsMask } from "../../operators/filter.ts";
import { type HeldBatch, HeldRows } from "../../operators/held/held-rows.ts";
import { Parts } from "../../operators/parts.ts";
import type { ScanContext } from "../resolve.ts";
import type { HeldInputs } from "./held-inputs.ts";
import { HeldSums, suitsHeldSums } from "./held-sums.ts";
import { scanLastRows } from "./look-back.ts";
import { maskedRows, type Shape } from "./shapes.ts";

/** The memory that is carried for each device and column. It may take an eighth of the query's memory. */
const STATE_BYTES = 48;
const MEMORY_PARTS = 8;

interface HeldScan extends Pick<ScanRequest, "range" | "needsDevice"> {
  readonly paths: readonly string[];
  readonly shapes: readonly Shape[];
  /** The result of `rowsBefore`. A worker thread gets it from the event loop, because it can read only its own range. */
  readonly earlier?: readonly ScanBatch[] | undefined;
}

export function rowsBefore(context: ScanContext, request: ScanRequest): AsyncGenerator<ScanBatch> {
  return scanLastRows(context, { ...request, range: { from: MIN_TIME, to: request.range.from - 1n } });
}

/** Yields the inputs of `HeldInputs.calls`. The result does not depend on how a range is divided into scans. */
export async function* scanHeld(
  context: ScanContext,
  scan: HeldScan,
  held: HeldAggregation,
): AsyncGenerator<ScanBatch> {
  const { operation } = context.fragment;
  const timeline = { ...held, range: scan.range, windows: "windows" in operation ? operation.windows : undefined };
  if (scan.earlier !== undefined) return yield* scanSome(context, scan, timeline, 0, scan.paths.length);
  for (let first = 0, end = 0; first < scan.paths.length; first = end) {
    if (scan.needsDevice?.(first) === false) return;
    for (let bytes = 0; end < scan.paths.length && bytes < context.budget.maxBytes / MEMORY_PARTS; end++)
      bytes += STATE_BYTES * (1 + (scan.shapes[end]?.held?.columns.length ?? 0));
    yield* scanSome(context, scan, timeline, first, end);
  }
}

/** Scans the devices [first, end). */
async function* scanSome(
  context: ScanContext,
  { paths, shapes, range, needsDevice, earlier }: HeldScan,
  timeline: TimelineSpec,
  first: number,
  end: number,
): AsyncGenerator<ScanBatch> {
  const { budget, signal } = context;
  let textBytes = 0;
  const charge: Hold = (bytes) => {
    textBytes += bytes;
    budget.reserve(bytes);
  };
  const ofShapes = new Map<Shape | undefined, HeldExpressions | HeldSums>();
  const slots = new Uint32Array(end - first);
  for (const [shape, devices] of Map.groupBy(rowNumbers(first, end), (device) => shapes[device] as Shape)) {
    for (let slot = 0; slot < devices.length; slot++) slots[(devices[slot] as number) - first] = slot;
    const plain = suitsHeldSums(timeline) ? shape.held?.plainInputs : undefined;
    ofShapes.set(
      shape,
      plain === undefined
        ? new HeldExpressions(context, shape, devices, timeline, charge)
        : new HeldSums(plain, devices, timeline),
    );
  }
  const request = {
    // The engine recognizes a list that it has seen before.
    devices: slots.length === paths.length ? paths : paths.slice(first, end),
    seriesOf: (at: number) => (shapes[first + at] as Shape).stored,
    range,
    needsDevice: needsDevice && ((at: number) => needsDevice(first + at)),
    signal,
  };
  const within = context.reader.scan(request) as AsyncGenerator<ScanBatch>;
  for (const batches of [earlier ?? rowsBefore(context, request), within])
    for await (const batch of batches) {
      const devices = ofShapes.get(shapes[first + (batch.runs.ids[0] as number)]);
      yield* devices?.add(batch, slots) ?? [];
    }
  for (const devices of ofShapes.values()) yield* devices.finish(needsDevice);
  budget.release(textBytes);
}

/** Computes the filter and the arguments row by row, for the devices of one shape. */
class HeldExpressions {
  readonly #rows: HeldRows;
  readonly #deviceOfSlot: readonly number[];
  readonly #filter: ComputedMask | undefined;
  readonly #programs: readonly ProgramRun[];
  readonly #parts: Parts;

  constructor(
    { pacer }: ScanContext,
    { series, held }: Shape,
    devices: readonly number[],
    timeline: TimelineSpec,
    charge: Hold,
  ) {
    const { columns, filter, programs } = held as HeldInputs;
    const types = series.map(({ type }) => type);
    this.#rows = new HeldRows(timeline, types, columns, charge);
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
