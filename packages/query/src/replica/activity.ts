import type { DevicesRequest, Series } from "@ringtide/engine";
import { type ColumnBatch, columnAt, columnCountOf, isPresent, seriesTypeOf } from "@ringtide/tsfile";
import type { RowMask } from "../operators/filter.ts";
import { isEmptyRange } from "../ranges.ts";
import { passes, timeJudge } from "./nearest-point.ts";
import type { ReplicaContext } from "./resolve.ts";

/** The memory per series of a check: list entries, its state, and what scans keep per device. */
export const ACTIVITY_BYTES = 64;

/** The states of a series. One without a matching point has 0, or stays UNKNOWN. */
const ACTIVE = 1;
const UNKNOWN = 2;

/** Series of one device. There is at least one. */
type DeviceSeries = readonly Series[];

/**
 * Finds the series that have a point that satisfies the time condition of SHOW or COUNT. The last points decide most of
 * them. One scan reads the others, except for devices with much data, which are read one by one up to the first match.
 */
export class Activity {
  readonly #context: ReplicaContext;
  readonly #devices: readonly DeviceSeries[];
  /** Whether one active series is enough, so that the others of its device need not be checked. */
  readonly #needsOne: boolean;
  readonly #judge: RowMask | undefined;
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
    this.#judge = timeJudge(context.fragment);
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
    const open = all.filter((device) => this.#isOpen(device));
    for (const device of await this.#scan(open)) await this.#scanAlone(device);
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

  #request(devices: readonly number[]): DevicesRequest {
    const { fragment, signal } = this.#context;
    const seriesAt = (at: number) => this.#devices[devices[at] as number] as DeviceSeries;
    return {
      devices: devices.map((_, at) => deviceOf(seriesAt(at))),
      seriesOf: (at) => seriesAt(at).map((one) => ({ measurement: one.measurement, type: seriesTypeOf(one) })),
      range: fragment.range,
      signal,
    };
  }

  /** A series keeps the state 0 if it has no point from the start of the range on. */
  async #checkLastPoints(all: readonly number[]): Promise<void> {
    const { reader, fragment } = this.#context;
    let lastTime: bigint | undefined;
    let state = UNKNOWN;
    await reader.lastOfDevices(this.#request(all), {
      point: (device, series, time) => {
        if (time !== lastTime) state = passes(time, fragment.range, this.#judge) ? ACTIVE : UNKNOWN;
        lastTime = time;
        this.#states[(this.#starts[device] as number) + series] = state;
      },
      skipped: (device) => this.#states.fill(UNKNOWN, this.#starts[device], this.#starts[device + 1]),
    });
  }

  /** Returns the devices that the scan has skipped. */
  async #scan(devices: readonly number[]): Promise<readonly number[]> {
    const skipped: number[] = [];
    let device = 0;
    await this.#context.reader.scanDevices(this.#request(devices), {
      takesStatistics: () => this.#judge === undefined,
      begin: (at) => {
        device = devices[at] as number;
      },
      statistics: (series, _, { count }) => {
        if (count > 0) this.#states[(this.#starts[device] as number) + series] = ACTIVE;
      },
      rows: (batch) => {
        const start = this.#starts[device] as number;
        if (this.#isOpen(device)) this.#mark(batch, (column) => start + column);
        return undefined;
      },
      end: () => true,
      skipped: (at) => skipped.push(devices[at] as number),
    });
    return skipped;
  }

  /** Begins again after each match, so that the search for a sparse series does not read the dense ones. */
  async #scanAlone(at: number): Promise<void> {
    const { reader, fragment, signal, pacer } = this.#context;
    const series = this.#devices[at] as DeviceSeries;
    const [device, start] = [deviceOf(series), this.#starts[at] as number];
    for (let hasMatch = true; hasMatch && this.#isOpen(at); ) {
      await pacer.pace();
      const open = Array.from(series.entries()).filter(
        ([i, one]) => this.#states[start + i] === UNKNOWN && reader.schema.find(device, one.measurement) !== undefined,
      );
      if (open.length === 0) return;
      const measurements = open.map(([, { measurement }]) => measurement);
      hasMatch = false;
      for await (const batch of reader.scanDevice({
        device,
        measurements,
        range: fragment.range,
        descending: false,
        signal,
      })) {
        hasMatch = this.#mark(batch, (column) => start + (open[column]?.[0] as number));
        if (hasMatch) break;
      }
    }
  }

  /** Marks the unknown series that have a value in a matching row. Returns true if there are any. */
  #mark(batch: ColumnBatch, positionOf: (column: number) => number): boolean {
    const mask = this.#judge?.(batch);
    let hasMatch = false;
    for (let at = 0; at < columnCountOf(batch); at++) {
      if (this.#states[positionOf(at)] !== UNKNOWN) continue;
      const column = columnAt(batch, at);
      let row = 0;
      while (row < batch.rows && (mask?.[row] === 0 || !isPresent(column, row))) row++;
      if (row === batch.rows) continue;
      this.#states[positionOf(at)] = ACTIVE;
      hasMatch = true;
    }
    return hasMatch;
  }
}

function deviceOf(series: DeviceSeries): string {
  return (series[0] as Series).device;
}
