import { type RowLayout, seriesTypeOf } from "@ringtide/tsfile";
import type { Series } from "../api.ts";
import type { Device } from "./devices.ts";

/** The device and series that a row layout resolves to. */
export interface RowTarget {
  readonly layout: RowLayout;
  readonly device: Device;
  readonly series: readonly Series[];
}

/** The cache is cleared at this many series. Resolving a device again is cheap. */
const MAX_SERIES = 500_000;
/** The memory overhead of an entry, expressed as a number of series. */
const ENTRY_SERIES = 20;

/** Caches the series of each device's last unencoded row. The next row usually has the same: one lookup suffices. */
export class RowTargets {
  readonly #devices: ReadonlyMap<string, Device>;
  readonly #kept = new Map<string, RowTarget>();
  #seriesCount = 0;

  constructor(devices: ReadonlyMap<string, Device>) {
    this.#devices = devices;
  }

  /** Returns undefined unless all series of the layout exist with matching types. */
  find(path: string, layout: RowLayout): RowTarget | undefined {
    const known = this.#kept.get(path);
    if (known?.layout === layout) return known;
    const device = this.#devices.get(path);
    if (device === undefined) return undefined;
    const series: Series[] = [];
    for (const [i, measurement] of layout.measurements.entries()) {
      const one = device.byName.get(measurement);
      if (one === undefined || seriesTypeOf(one) !== layout.types[i]) return undefined;
      series.push(one);
    }
    return this.#keep({ layout, device, series });
  }

  #keep(target: RowTarget): RowTarget {
    this.forget(target.device);
    if (this.#seriesCount > MAX_SERIES) {
      this.#kept.clear();
      this.#seriesCount = 0;
    }
    this.#kept.set(target.device.path, target);
    this.#seriesCount += ENTRY_SERIES + target.series.length;
    return target;
  }

  /** Call it whenever a series of the device is changed or removed. */
  forget({ path }: Device): void {
    const known = this.#kept.get(path);
    if (known === undefined) return;
    this.#kept.delete(path);
    this.#seriesCount -= ENTRY_SERIES + known.series.length;
  }
}
