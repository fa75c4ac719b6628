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
  const places = new Map<number, Range & { deviceId: number | undefined }>();
  let known: (Range & { deviceId: number | undefined }) | undefined;
  for (let i = 0; i < deviceIds.length; i++) {
    if ((i + 1) % DEVICES_PER_STEP === 0) await pacer.pace();
    const deviceId = deviceIds[i] as number;
    const range = locator.indexOf(deviceId);
    if (range === undefined) continue;
    // Neighbors in the order of the file share their pack.
    if (known?.start !== range.start) known = places.get(range.start);
    if (known === undefined)
      places.set(range.start, { start: range.start, length: range.length, crc: range.crc, deviceId });
    else if (known.deviceId !== deviceId) known.deviceId = undefined;
  }
  const sorted: EntryPlace[] = [];
  // Sorting plain numbers needs no callback.
  for (const start of new Float64Array(places.keys()).sort())
    if (sorted.push(places.get(start) as EntryPlace) % DEVICES_PER_STEP === 0) await pacer.pace();
  return sorted;
}
