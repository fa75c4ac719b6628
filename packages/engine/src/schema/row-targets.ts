import type { KnownPath, RowLayout } from "@ringtide/tsfile";
import type { Device } from "./device.ts";
import type { DeviceTable } from "./device-table.ts";

/** Caches the series of each device's last unencoded row. The next row usually has the same: one lookup suffices. */
export class RowTargets {
  readonly #devices: ReadonlyMap<string, Device>;
  readonly #table: DeviceTable;
  /** Devices refer to layouts by number, from 1 up, so that they do not keep them in memory. */
  readonly #numbers = new WeakMap<RowLayout, number>();
  #count = 0;
  #lastLayout: RowLayout | undefined;
  #lastNumber = 0;

  constructor(devices: ReadonlyMap<string, Device>, table: DeviceTable) {
    this.#devices = devices;
    this.#table = table;
  }

  /** Finds a device by its path or id. */
  device(name: string | number): Device | undefined {
    return typeof name === "number" ? this.#table.device(name) : this.#devices.get(name);
  }

  /** Returns the ids of the layout's series, or undefined unless all of them exist with matching types. */
  idsOf(device: Device, layout: RowLayout): Device["rowIds"] | undefined {
    const number = layout === this.#lastLayout ? this.#lastNumber : this.#numberOf(layout);
    if (device.rowLayout === number) return device.rowIds;
    const ids = idsOf(device, layout);
    if (ids === undefined) return undefined;
    device.rowIds = ids;
    device.rowLayout = number;
    return ids;
  }

  /** Returns the id of the device if all series of the layout exist with matching types. Updates `known`. */
  deviceIdOf(path: string, layout: RowLayout, known?: KnownPath): number | undefined {
    const device = known === undefined ? this.#devices.get(path) : this.#knownDevice(path, known);
    return device !== undefined && this.idsOf(device, layout) !== undefined ? device.id : undefined;
  }

  /** The guessed id may be that of a dropped device, or come from another group. */
  #knownDevice(path: string, known: KnownPath): Device | undefined {
    const guess = this.#table.device(known.deviceId);
    const device = guess?.path === path ? guess : this.#devices.get(path);
    if (device === undefined) return undefined;
    known.deviceId = device.id;
    if (known.text === path) known.text = device.path;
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
