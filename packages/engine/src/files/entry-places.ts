import type { Pacer } from "@ringtide/common";
import type { DeviceLocator, Range } from "@ringtide/tsfile";

/** Where a file has an entry of its index: that of a pack, or the blocks of one device. */
export interface EntryPlace extends Range {
  /** Undefined if several of the listed devices have this entry, which is then a pack. */
  readonly deviceId: number | undefined;
}

const DEVICES_PER_STEP = 4096;

/** Returns the distinct entries of these devices, in the order of the file. */
export async function entryPlaces(
  locator: Pick<DeviceLocator, "indexOf">,
  deviceIds: Uint32Array,
  pacer: Pacer,
): Promise<EntryPlace[]> {
  const places: (Range & { deviceId: number | undefined })[] = [];
  // Devices that come in the order of the file need no map and no sorting.
  let byStart: Map<number, (typeof places)[number]> | undefined;
  for (let i = 0; i < deviceIds.length; i++) {
    if ((i + 1) % DEVICES_PER_STEP === 0) await pacer.pace();
    const deviceId = deviceIds[i] as number;
    const range = locator.indexOf(deviceId);
    if (range === undefined) continue;
    const { start, length, crc } = range;
    const last = places.at(-1);
    if (last !== undefined && start < last.start) byStart ??= new Map(places.map((place) => [place.start, place]));
    const known = start === last?.start ? last : byStart?.get(start);
    if (known === undefined) {
      const place = { start, length, crc, deviceId };
      places.push(place);
      byStart?.set(start, place);
    } else if (known.deviceId !== deviceId) known.deviceId = undefined;
  }
  if (byStart === undefined) return places;
  const sorted: EntryPlace[] = [];
  // Sorting plain numbers needs no callback.
  for (const start of new Float64Array(byStart.keys()).sort())
    if (sorted.push(byStart.get(start) as EntryPlace) % DEVICES_PER_STEP === 0) await pacer.pace();
  return sorted;
}
