import { ByteReader, ByteWriter, equalBytes } from "@ringtide/common";
import { isSeriesType, SeriesType } from "./series-types.ts";

/** The distinct measurement names of a row, and their types. Devices of the same model share one layout. */
export interface RowLayout {
  readonly measurements: readonly string[];
  readonly types: readonly SeriesType[];
  /** For each measurement: its name as a text, and its type as a u8. */
  readonly bytes: Uint8Array;
}

/** This limit keeps a layout's measurement count below a block's column limit. */
const MAX_LAYOUT_BYTES = 16 * 1024;
/** The cache is cleared at this size, because layouts that never repeat would accumulate. */
const MAX_KEPT_BYTES = 2 * 1024 * 1024;
/** The memory overhead of a cached layout, in addition to its names. */
const ENTRY_BYTES = 512;

/** Caches decoded layouts by a hash of their bytes. They refer to no series, so they never become stale. */
const kept = new Map<number, RowLayout>();
let keptBytes = 0;

/** Throws FRAME_MALFORMED if the bytes are not a valid layout. */
export function readLayout(bytes: Uint8Array): RowLayout {
  let hash = bytes.length;
  for (let i = 0; i < bytes.length; i++) hash = (Math.imul(hash, 31) + (bytes[i] as number)) & 0x3fffffff;
  const known = kept.get(hash);
  if (known !== undefined && equalBytes(known.bytes, bytes)) return known;
  const layout = decode(bytes);
  if (keptBytes > MAX_KEPT_BYTES) {
    kept.clear();
    keptBytes = 0;
  }
  kept.set(hash, layout);
  keptBytes += bytes.length + ENTRY_BYTES;
  return layout;
}

function decode(bytes: Uint8Array): RowLayout {
  const reader: ByteReader = new ByteReader(bytes, "layout of a row");
  if (bytes.length > MAX_LAYOUT_BYTES) reader.fail(`more than ${MAX_LAYOUT_BYTES} bytes`);
  const measurements: string[] = [];
  const types: SeriesType[] = [];
  while (reader.remaining > 0) {
    measurements.push(reader.text());
    const type = reader.u8();
    if (!isSeriesType(type) || type === SeriesType.BLOB) reader.fail(`invalid type ${type}`);
    types.push(type);
  }
  if (new Set(measurements).size < measurements.length) reader.fail("duplicate measurement");
  // A view would keep its whole message in memory.
  return { measurements, types, bytes: Uint8Array.from(bytes) };
}

/** The most recently built layout. Most applications write the same measurements repeatedly. */
let last: RowLayout | undefined;

/** Returns the row layout for these measurements, or undefined if unencoded rows cannot have them. */
export function layoutOf(measurements: readonly string[], types: readonly SeriesType[]): RowLayout | undefined {
  if (last !== undefined && isSame(last.measurements, measurements) && isSame(last.types, types)) return last;
  if (measurements.length === 0 || types.includes(SeriesType.BLOB) || !measurements.every(isReadBack)) return undefined;
  if (new Set(measurements).size < measurements.length) return undefined;
  const writer = new ByteWriter();
  for (const [i, measurement] of measurements.entries()) writer.text(measurement).u8(types[i] as SeriesType);
  if (writer.length > MAX_LAYOUT_BYTES) return undefined;
  last = readLayout(writer.view());
  return last;
}

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Like `layoutOf`, but also for measurements that only a block can carry; see `isSendable`. */
export function anyLayoutOf(measurements: readonly string[], types: readonly SeriesType[]): RowLayout {
  return layoutOf(measurements, types) ?? { measurements: [...measurements], types: [...types], bytes: NO_BYTES };
}

/** False if rows with this layout can be held in memory, but not sent or logged unencoded. */
export function isSendable({ bytes }: RowLayout): boolean {
  return bytes.length > 0;
}

function isSame(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((one, i) => one === b[i]);
}

/** True if the text survives a UTF-8 round trip: it is well formed and has no leading byte order mark. */
export function isReadBack(text: string): boolean {
  return !text.startsWith("\uFEFF") && text.isWellFormed();
}
