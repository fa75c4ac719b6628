import type { SeriesTypeName } from "@ringtide/tsfile";
import { ownText, Refusal } from "../options.ts";
import type { RowSource } from "../row-source.ts";
import { type Extents, hullOf, overlapOf, type TimeRange } from "./extents.ts";

/* Where a table writes. Only tables and stored points that meet there have to be compared. */

const KEYS_AT_ONCE = 1000;

/** The type of each measurement. */
type Measurements = ReadonlyMap<string, SeriesTypeName>;

interface DeviceFootprint extends TimeRange {
  /** The devices of a table that have the same measurements share this object. */
  readonly measurements: Measurements;
}

export interface Footprint {
  /** Undefined if no row has a time. */
  readonly range: TimeRange | undefined;
  /** Undefined if there are too many to list. */
  readonly devices: ReadonlyMap<string, DeviceFootprint> | undefined;
}

export async function footprintOf({ targets }: RowSource, extents: Extents): Promise<Footprint> {
  const { all } = extents;
  const range = all.reduce<TimeRange | undefined>((hull, extent) => hullOf(extent, hull), undefined);
  if (all.some(({ record }) => record === undefined)) return { range, devices: undefined };
  const found = new Map<string, { range: TimeRange; readonly types: Map<string, SeriesTypeName> }>();
  for (let from = 0; from < all.length; from += KEYS_AT_ONCE) {
    const some = all.slice(from, from + KEYS_AT_ONCE);
    await targets.learn(some.flatMap(({ record }) => record ?? []));
    for (const extent of some) {
      const own = extent.record === undefined ? [] : targets.of(extent.record);
      for (const { device, columns } of own instanceof Refusal ? [] : own) {
        const known = found.get(device) ?? { range: extent, types: new Map<string, SeriesTypeName>() };
        found.set(device, known);
        known.range = hullOf(extent, known.range);
        for (const { measurement, type } of columns) known.types.set(measurement, type);
      }
    }
  }
  const shared = new Map<string, Measurements>();
  const devices = new Map<string, DeviceFootprint>();
  for (const [device, { range: own, types }] of found) {
    const text = JSON.stringify([...types]);
    const measurements = shared.get(text) ?? structuredClone(types);
    shared.set(text, measurements);
    devices.set(ownText(device), { ...own, measurements });
  }
  return { range, devices };
}

/** Returns the period in which both may write the same points, and the first device where they may. */
export function meetingOf(a: Footprint, b: Footprint): (TimeRange & { readonly device?: string }) | undefined {
  const overlap = overlapOf(a.range, b.range);
  if (overlap === undefined || a.devices === undefined || b.devices === undefined) return overlap;
  let hull: TimeRange | undefined;
  let first = "";
  for (const [device, own] of a.devices) {
    const other = b.devices.get(device);
    const period = overlapOf(own, other);
    if (period === undefined || !own.measurements.keys().some((name) => other?.measurements.has(name))) continue;
    hull = hullOf(period, hull);
    first ||= device;
  }
  return hull && { ...hull, device: first };
}
