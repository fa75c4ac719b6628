import type { DevicesRequest, ScannedSeries, Series, StatisticsUse } from "@ringtide/engine";
import { type Column, isPresent, seriesTypeOf } from "@ringtide/tsfile";
import type { RowMask } from "../operators/filter.ts";
import { isEmptyRange } from "../ranges.ts";
import { compileTimeFilter, passes } from "./nearest-point.ts";
import type { ReplicaContext } from "./resolve.ts";

/** The memory per series of a check: list entries, its state, and what scans keep per device. */
export const ACTIVITY_BYTES = 64;

/** The states of a series. One without a matching point has 0, or stays UNKNOWN. */
const ACTIVE = 1;
const UNKNOWN = 2;
/** Reading this many rows of a device costs about as much as starting another scan. */
const RESTART_ROWS = 1024;
export const ANY_STATISTICS: StatisticsUse = {
  takesSeries: () => true,
  takesSpan: () => true,
  isOneWindow: true,
  needsValues: () => false,
};

/** Series of one device. There is at least one. */
type DeviceSeries = readonly Series[];

/**
 * Finds the series that have a point that satisfies the time condition of SHOW or COUNT. The last points decide most of
 * them. A scan reads the others, each up to its first match.
 */
export class Activity {
  readonly #context: ReplicaContext;
  readonly #devices: readonly DeviceSeries[];
  /** Whether one active series is enough, so that the others of its device need not be checked. */
  readonly #needsOne: boolean;
  readonly #filter: RowMask | undefined;
  /** The position of each device's first series in `#states`. */
  readonly #starts: Uint32Array;
  readonly #states: Uint8Array;

  /** Returns the active series, in their order. */
  static async ofSeries(context: ReplicaContext, series: readonly Series[]): Promise<Series[]> {
    const devices: Series[][] = [];
    for (const [at, one] of series.entries()) {
      if (one.device === series[at - 1]?.device) devices.at(-1)?.push(one);
      else devices.push([one]);
    }
    const activity = new Activity(context, devices, false);
    await activity.#check();
    return series.filter((_, at) => activity.#states[at] === ACTIVE);
  }

  /** Returns the paths of the devices that have an active series, in their order. */
  static async ofDevices(context: ReplicaContext, devices: readonly DeviceSeries[]): Promise<string[]> {
    const activity = new Activity(context, devices, true);
    await activity.#check();
    return devices.filter((_, at) => activity.#has(at, ACTIVE)).map(deviceOf);
  }

  private constructor(context: ReplicaContext, devices: readonly DeviceSeries[], needsOne: boolean) {
    this.#context = context;
    this.#devices = devices;
    this.#needsOne = needsOne;
    this.#filter = compileTimeFilter(context.fragment);
    this.#starts = new Uint32Array(devices.length + 1);
    for (const [at, { length }] of devices.entries()) this.#starts[at + 1] = (this.#starts[at] as number) + length;
    this.#states = new Uint8Array(this.#starts[devices.length] as number);
  }

  async #check(): Promise<void> {
    const { budget, fragment } = this.#context;
    if (isEmptyRange(fragment.range)) return;
    budget.reserve(this.#states.length * ACTIVITY_BYTES);
    const all = Array.from(this.#devices.keys());
    await this.#checkLastPoints(all);
    let open = all.filter((device) => this.#isOpen(device));
    while (open.length > 0) open = await this.#scan(open);
    budget.release(this.#states.length * ACTIVITY_BYTES);
  }

  #has(device: number, state: number): boolean {
    for (let at = this.#starts[device] as number; at < (this.#starts[device + 1] as number); at++)
      if (this.#states[at] === state) return true;
    return false;
  }

  #isOpen(device: number): boolean {
    return this.#has(device, UNKNOWN) && !(this.#needsOne && this.#has(device, ACTIVE));
  }

  /** A request for the series that now have this state. Devices with equal series share a list, and so share batches. */
  async #request(devices: readonly number[], state: number): Promise<DevicesRequest> {
    const { fragment, signal, pacer } = this.#context;
    const kinds = new Map<string, readonly ScannedSeries[]>();
    const lists: (readonly ScannedSeries[])[] = [];
    for (const device of devices) {
      if (pacer.isDue) await pacer.pace();
      const series = (this.#devices[device] as DeviceSeries)
        .filter((_, i) => this.#states[(this.#starts[device] as number) + i] === state)
        .map((one) => ({ measurement: one.measurement, type: seriesTypeOf(one) }));
      const key = series.map(({ measurement, type }) => `${type} ${measurement}`).join(".");
      if (!kinds.has(key)) kinds.set(key, series);
      lists.push(kinds.get(key) ?? series);
    }
    const paths = devices.map((device) => deviceOf(this.#devices[device] as DeviceSeries));
    return { devices: paths, seriesOf: (at) => lists[at] ?? [], range: fragment.range, signal };
  }

  /** A series keeps the state 0 if it has no point from the start of the range on. */
  async #checkLastPoints(all: readonly number[]): Promise<void> {
    const { reader, fragment } = this.#context;
    let lastTime: bigint | undefined;
    let state = UNKNOWN;
    await reader.last(await this.#request(all, 0), {
      point: (device, series, time) => {
        if (time !== lastTime) state = passes(time, fragment.range, this.#filter) ? ACTIVE : UNKNOWN;
        lastTime = time;
        this.#states[(this.#starts[device] as number) + series] = state;
      },
    });
  }

  /**
   * Scans the unknown series. It leaves a device after a match, and the caller begins again with the remaining series, so
   * that the search for a sparse series does not read the dense ones. Returns the devices for which that is necessary.
   */
  async #scan(devices: readonly number[]): Promise<number[]> {
    const unknown = devices.map((device) => this.#positionsOf(device).filter((at) => this.#states[at] === UNKNOWN));
    const hasMatch = new Uint8Array(devices.length);
    const rowsRead = new Float64Array(devices.length);
    const needsDevice = (at: number) =>
      hasMatch[at] === 0 || ((rowsRead[at] as number) < RESTART_ROWS && this.#isOpen(devices[at] as number));
    const mark = (at: number, series: number) => {
      this.#states[unknown[at]?.[series] as number] = ACTIVE;
      hasMatch[at] = 1;
    };
    const request = await this.#request(devices, UNKNOWN);
    const statistics = this.#filter === undefined ? ANY_STATISTICS : undefined;
    for await (const batch of this.#context.reader.scan({ ...request, needsDevice, statistics })) {
      if (batch.kind === "statistics") {
        for (const { device, series } of batch.entries) mark(device, series);
        continue;
      }
      const mask = this.#filter?.(batch);
      for (let run = 0; run < batch.runs.count; run++) {
        const at = batch.runs.ids[run] as number;
        const from = batch.runs.from[run] as number;
        const to = batch.runs.to[run] as number;
        rowsRead[at] = (rowsRead[at] as number) + to - from;
        for (const [i, column] of batch.columns.entries())
          if (hasValue(column, mask, from, to)) mark(at, batch.series ?? i);
      }
    }
    return devices.filter((device, at) => !needsDevice(at) && this.#isOpen(device));
  }

  #positionsOf(device: number): number[] {
    return (this.#devices[device] as DeviceSeries).map((_, i) => (this.#starts[device] as number) + i);
  }
}

function hasValue(column: Column, mask: ArrayLike<number> | undefined, from: number, to: number): boolean {
  for (let row = from; row < to; row++) if (mask?.[row] !== 0 && isPresent(column, row)) return true;
  return false;
}

function deviceOf(series: DeviceSeries): string {
  return (series[0] as Series).device;
}
