import type { LastVisitor } from "@ringtide/engine";
import { MAX_TIME, type Point, type Value } from "@ringtide/tsfile";
import { type DeviceKind, seriesOfDevice } from "./device-kinds.ts";
import { type DeviceList, deviceLists, type FoundDevices, partOfList } from "./found-devices.ts";
import { HeldValues } from "./held-values.ts";
import { LastRows } from "./last-rows.ts";
import { lastPassing, passes, timeJudge } from "./nearest-point.ts";
import { isThere, type ReplicaContext } from "./resolve.ts";

/** The points of one scan may take a quarter of the query's memory. Their texts may take as much again. */
const MEMORY_PARTS = 4;
/** A point's time, value and position. */
const POINT_BYTES = 32;
const NO_POINT = -1;

/** The last points of consecutive devices, by device and series. */
class LastPoints implements LastVisitor {
  /** The number of each device's first series. */
  readonly starts: Uint32Array;
  readonly times: BigInt64Array;
  /** The position of each series' value in `values`, or NO_POINT. */
  readonly positions: Int32Array;
  readonly values = new HeldValues();
  /** 1 for a device that must be read by itself. */
  readonly isAlone: Uint8Array;
  readonly #maxBytes: number;
  readonly #passes: (time: bigint) => boolean;

  constructor({ kinds }: DeviceList, maxBytes: number, isPassing: (time: bigint) => boolean) {
    this.starts = new Uint32Array(kinds.length + 1);
    for (const [at, { selected }] of kinds.entries()) this.starts[at + 1] = (this.starts[at] as number) + selected;
    this.times = new BigInt64Array(this.starts[kinds.length] as number);
    this.positions = new Int32Array(this.times.length).fill(NO_POINT);
    this.isAlone = new Uint8Array(kinds.length);
    this.#maxBytes = maxBytes;
    this.#passes = isPassing;
  }

  point(device: number, series: number, time: bigint, value: Value): void {
    if (
      !this.#passes(time) ||
      (typeof value === "string" && this.values.sizeBytes + 2 * value.length > this.#maxBytes)
    ) {
      this.skipped(device);
      return;
    }
    const at = (this.starts[device] as number) + series;
    this.times[at] = time;
    this.positions[at] = this.values.length;
    this.values.push(value);
  }

  skipped(device: number): void {
    this.isAlone[device] = 1;
  }
}

/** Runs SELECT LAST over many series. It finds the points in file order, and sends them in path order. */
export async function* fleetLast(context: ReplicaContext, found: FoundDevices): AsyncGenerator<Uint8Array> {
  const { budget, pacer } = context;
  const maxSeries = budget.maxBytes / MEMORY_PARTS / POINT_BYTES;
  const rows = new LastRows(context);
  for await (const { paths, kinds } of deviceLists(context, found)) {
    for (let from = 0, to = 0; from < paths.length; from = to) {
      for (let series = 0; to < paths.length && (series < maxSeries || to === from); to++)
        series += (kinds[to] as DeviceKind).selected;
      const list = partOfList({ paths, kinds }, from, to);
      const points = await pointsOf(context, list);
      const heldBytes = points.times.length * POINT_BYTES;
      budget.reserve(heldBytes);
      for (let at = 0; at < list.paths.length; at++) {
        const [device, kind] = [list.paths[at] as string, list.kinds[at] as DeviceKind];
        const next = paths[from + at + 1];
        // The series of a device below this one may come between its own. The next list is not known yet.
        const mayInterleave = next === undefined || (next.length > device.length && next.startsWith(`${device}.`));
        rows.begin(device);
        if (points.isAlone[at] === 1) rows.addPoints(device, kind, await readAlone(context, device, kind));
        else if (mayInterleave) rows.addPoints(device, kind, heldPoints(points, at));
        else addDirectly(rows, device, kind, points, at);
        if (!rows.isFull) continue;
        yield* rows.take();
        await pacer.pace();
      }
      budget.release(heldBytes);
    }
  }
  yield* rows.finish();
}

async function pointsOf(context: ReplicaContext, list: DeviceList): Promise<LastPoints> {
  const { fragment, reader, budget, signal } = context;
  const { range } = fragment;
  const judge = timeJudge(fragment);
  const passesAll = judge === undefined && range.to === MAX_TIME;
  const points = new LastPoints(
    list,
    budget.maxBytes / MEMORY_PARTS,
    (time) => passesAll || passes(time, range, judge),
  );
  const seriesOf = (at: number) => (list.kinds[at] as DeviceKind).stored;
  await reader.lastOfDevices({ devices: list.paths, seriesOf, range, signal }, points);
  return points;
}

function addDirectly(rows: LastRows, device: string, kind: DeviceKind, points: LastPoints, at: number): void {
  const start = points.starts[at] as number;
  for (let series = 0; series < kind.selected; series++) {
    const position = points.positions[start + series] as number;
    if (position === NO_POINT) continue;
    rows.add(device, kind, series, points.times[start + series] as bigint, points.values.at(position) as Value);
  }
}

function heldPoints({ starts, times, positions, values }: LastPoints, at: number): (Point | undefined)[] {
  const start = starts[at] as number;
  return Array.from(positions.subarray(start, starts[at + 1]), (position, series) =>
    position === NO_POINT ? undefined : { time: times[start + series] as bigint, value: values.at(position) as Value },
  );
}

async function readAlone(context: ReplicaContext, device: string, kind: DeviceKind): Promise<(Point | undefined)[]> {
  const { reader, fragment, pacer } = context;
  await pacer.pace();
  const all = seriesOfDevice(kind, device);
  const there = all.filter((one) => isThere(reader, one));
  if (there.length === 0) return [];
  const lasts = await reader.last(
    device,
    there.map(({ measurement }) => measurement),
  );
  const judge = timeJudge(fragment);
  const points = new Map<object, Point | undefined>();
  for (const [at, one] of there.entries()) points.set(one, await lastPassing(context, one, lasts[at], judge));
  return all.map((one) => points.get(one));
}
