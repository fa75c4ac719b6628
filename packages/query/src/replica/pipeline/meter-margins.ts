/* Reads the readings of meters on both sides of a time range. */

import type { ScanBatch, ScanRequest } from "@ringtide/engine";
import { devicesAt } from "@ringtide/engine";
import { commonType, DataType, MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { RawMeters } from "../../held-model.ts";
import { meterBase, type PackedLevels } from "../../operators/meters/levels.ts";
import { Margin } from "../../operators/meters/margin.ts";
import { intersectRanges } from "../../ranges.ts";
import type { ScanContext } from "../resolve.ts";
import { fillMargins, type MarginOf, scanWithLookBack } from "./look-back.ts";
import type { Shape } from "./shapes.ts";

/** By the position of a series, and then of a device. */
export type MarginLevels = readonly (readonly (PackedLevels | undefined)[] | undefined)[];

/** The margins of a scan's meters on one side. */
export class Margins {
  readonly #bySeries: (Margin | undefined)[][] = [];
  readonly of: MarginOf = (device, series) => this.#bySeries[series]?.[device];

  /** `meters` has for each device the positions of its meters. */
  constructor(meters: readonly (readonly number[])[], base: bigint, isBefore: boolean) {
    for (let device = 0; device < meters.length; device++)
      for (const series of meters[device] as readonly number[]) {
        this.#bySeries[series] ??= meters.map(() => undefined);
        this.#bySeries[series][device] = new Margin(base, isBefore);
      }
  }

  levels(): MarginLevels {
    return this.#bySeries.map((margins) => margins.map((margin) => margin?.levels()));
  }

  /** Returns how far the margins of a device reach from a time, rounded up to a power of two. */
  distanceFrom(time: number, device: number): number {
    const ticks = this.#bySeries.reduce(
      (most, margins) => Math.max(most, Math.abs((margins[device]?.furthest ?? time) - time) || 0),
      0,
    );
    // Just above a large power of two, the logarithm is rounded to a whole number, so its ceiling would be too small.
    return 2 ** (Math.floor(Math.log2(ticks + 1)) + 1);
  }
}

/** Bounds the memory of the margins that `scanWithMargins` reads at a time. */
const MAX_DEVICES = 1024;

/**
 * Like `scanWithLookBack`, but also returns the rows around the range that the coordinator needs for meters. Further rows
 * change no result, so devices whose margins have similar lengths share a scan.
 */
export async function* scanWithMargins(
  context: ScanContext,
  request: ScanRequest,
  shapes: readonly Shape[],
  { range, patterns, now }: RawMeters,
): AsyncGenerator<ScanBatch> {
  const base = meterBase(range, now);
  for (let first = 0; first < shapes.length; first += MAX_DEVICES) {
    const meters = shapes.slice(first, first + MAX_DEVICES).map((shape) => metersOf(shape, patterns));
    const devices = meters.map((_, at) => first + at);
    if (devices.every((device) => request.needsDevice?.(device) === false)) continue;
    const part = partOf(request, devices);
    const before = new Margins(meters, base, true);
    const after = new Margins(meters, base, false);
    await fillMargins(
      context,
      { ...part, range: { from: MIN_TIME, to: range.from - 1n }, descending: true },
      before.of,
    );
    await fillMargins(context, { ...part, range: { from: range.to + 1n, to: MAX_TIME } }, after.of);
    const back = (device: number): number => before.distanceFrom(Number(range.from - base), device - first);
    const ahead = (device: number): number => after.distanceFrom(Number(range.to - base), device - first);
    for (const [ticksBack, some] of Map.groupBy(devices, back))
      for (const [ticksAhead, similar] of Map.groupBy(some, ahead)) {
        const until = intersectRanges(request.range, { from: MIN_TIME, to: range.to + BigInt(ticksAhead) });
        const scan = { ...partOf(request, similar), range: until };
        for await (const batch of scanWithLookBack(context, scan, range.from - BigInt(ticksBack)))
          yield shapes.length === 1 ? batch : withDevices(batch, similar);
      }
  }
}

function metersOf({ series }: Shape, meterPatterns: readonly number[]): readonly number[] {
  return series.flatMap(({ type, patterns }, at) =>
    commonType(type, DataType.DOUBLE) !== undefined && patterns.some((one) => meterPatterns.includes(one)) ? at : [],
  );
}

function partOf(request: ScanRequest, devices: readonly number[]): ScanRequest {
  const { seriesOf, needsDevice } = request;
  return {
    ...request,
    devices: devicesAt(request, devices),
    seriesOf: (at) => seriesOf(devices[at] as number),
    needsDevice: needsDevice && ((at) => needsDevice(devices[at] as number)),
  };
}

function withDevices({ rows, times, columns, series, runs }: ScanBatch, devices: readonly number[]): ScanBatch {
  const { count, from, to } = runs;
  const ids = runs.ids.subarray(0, count).map((at) => devices[at] as number);
  return { kind: "rows", rows, times, columns, series, runs: { count, ids, from, to } };
}
