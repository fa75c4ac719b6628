import type { RowLayout } from "@ringtide/tsfile";
import type { Device } from "./device.ts";

/** Caches the series of each device's last unencoded row. The next row usually has the same: one lookup suffices. */
export class RowTargets {
  readonly #devices: ReadonlyMap<string, Device>;
  /** Devices refer to layouts by number, from 1 up, so that they do not keep them in memory. */
  readonly #numbers = new WeakMap<RowLayout, number>();
  #count = 0;
  #lastLayout: RowLayout | undefined;
  #lastNumber = 0;
  #previous: Device | undefined;

  constructor(devices: ReadonlyMap<string, Device>) {
    this.#devices = devices;
  }

  /**
   * Returns the device, with the ids of the layout's series in `rowIds` until the next call. Returns undefined unless
   * all series of the layout exist with matching types.
   */
  find(path: string, layout: RowLayout): Device | undefined {
    const device = this.#deviceAt(path);
    if (device === undefined) return undefined;
    const number = layout === this.#lastLayout ? this.#lastNumber : this.#numberOf(layout);
    if (device.rowLayout === number) return device;
    const ids = idsOf(device, layout);
    if (ids === undefined) return undefined;
    device.rowIds = ids;
    device.rowLayout = number;
    return device;
  }

  /**
   * A fleet sends its rows in much the same order each time. Following that order reads memory sequentially, whereas a
   * lookup in a large map misses the CPU's caches several times.
   */
  #deviceAt(path: string): Device | undefined {
    const previous = this.#previous;
    let device = previous?.nextWritten;
    if (device === undefined || device.isGone || device.path !== path) {
      device = this.#devices.get(path);
      if (previous?.isGone === false && device !== previous) previous.nextWritten = device;
    }
    this.#previous = device;
    return device;
  }

  #numberOf(layout: RowLayout): number {
    const number = this.#numbers.get(layout) ?? ++this.#count;
    if (number === this.#count) this.#numbers.set(layout, number);
    this.#lastLayout = layout;
    this.#lastNumber = number;
    return number;
  }
}

function idsOf(device: Device, { measurements, types }: RowLayout): Device["rowIds"] | undefined {
  let first = 0;
  let listed: number[] | undefined;
  let position = -1;
  for (let i = 0; i < measurements.length; i++) {
    position = device.positionOf(measurements[i] as string, position + 1);
    if (position < 0 || device.formatAt(position).seriesType !== types[i]) return undefined;
    const id = device.idAt(position);
    if (i === 0) first = id;
    if (listed === undefined && id !== first + i) listed = measurements.map((_, at) => first + at);
    if (listed !== undefined) listed[i] = id;
  }
  return listed ?? first;
}
