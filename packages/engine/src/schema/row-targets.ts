import { type RowLayout, seriesTypeOf } from "@ringtide/tsfile";
import type { Series } from "../api.ts";
import { type Device, seriesOf } from "./devices.ts";

/** The row fields of a device that has had no row, or whose series have changed since. */
export const NO_LAYOUT = 0;
export const NO_SERIES: readonly Series[] = [];

/** Caches the series of each device's last unencoded row. The next row usually has the same: one lookup suffices. */
export class RowTargets {
  readonly #devices: ReadonlyMap<string, Device>;
  /** Devices refer to layouts by number, so that they do not keep them in memory. */
  readonly #numbers = new WeakMap<RowLayout, number>();
  #lastNumber = NO_LAYOUT;

  constructor(devices: ReadonlyMap<string, Device>) {
    this.#devices = devices;
  }

  /**
   * Returns the device, with the layout's series in `rowSeries` until the next call. Returns undefined unless all series
   * of the layout exist with matching types.
   */
  find(path: string, layout: RowLayout): Device | undefined {
    const device = this.#devices.get(path);
    if (device === undefined) return undefined;
    const number = this.#numberOf(layout);
    if (device.rowLayout === number) return device;
    const series = resolve(device, layout);
    if (series === undefined) return undefined;
    device.rowSeries = series;
    const ids = series.map(({ id }) => id);
    const [first = 0] = ids;
    device.rowIds = ids.every((id, i) => id === first + i) ? first : ids;
    device.rowLayout = number;
    return device;
  }

  #numberOf(layout: RowLayout): number {
    const known = this.#numbers.get(layout);
    if (known !== undefined) return known;
    this.#numbers.set(layout, ++this.#lastNumber);
    return this.#lastNumber;
  }
}

function resolve(device: Device, { measurements, types }: RowLayout): readonly Series[] | undefined {
  const series = measurements.map((measurement) => device.byName.get(measurement));
  if (!series.every((one, i): one is Series => one !== undefined && seriesTypeOf(one) === types[i])) return undefined;
  if (series.length < device.byName.size) return series;
  // Most rows have all series in creation order, and can share the device's list.
  const all = seriesOf(device);
  return all.every((one, i) => one === series[i]) ? all : series;
}
