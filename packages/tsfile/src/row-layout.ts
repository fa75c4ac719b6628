import { ByteReader, ByteWriter, equalBytes } from "@ringtide/common";
import { isSeriesType, SeriesType } from "./series-types.ts";

/** The measurements of a plain row, each once, and their types. Devices of one kind share one layout. */
export interface RowLayout {
  readonly measurements: readonly string[];
  readonly types: readonly SeriesType[];
  /** For each measurement: its name as a text, and its type as a u8. */
  readonly bytes: Uint8Array;
}

/** So a layout has fewer measurements than a block may have columns. */
const MAX_LAYOUT_BYTES = 16 * 1024;
/** The layouts are forgotten at this size, because those that do not repeat would pile up. */
const MAX_KEPT_BYTES = 2 * 1024 * 1024;
/** What a layout takes beside its names. */
const ENTRY_BYTES = 512;

/** Layouts that were read before, by a hash of their bytes. They say nothing about any series, so none gets outdated. */
const kept = new Map<number, RowLayout>();
let keptBytes = 0;

/** FRAME_MALFORMED when the bytes are no layout. */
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
    if (!isSeriesType(type) || type === SeriesType.BLOB) reader.fail(`type ${type}`);
    types.push(type);
  }
  if (new Set(measurements).size < measurements.length) reader.fail("a measurement that is there twice");
  // A view would keep its whole message in memory.
  return { measurements, types, bytes: Uint8Array.from(bytes) };
}

/** The layout that was made last. Most programs write the same measurements again and again. */
let last: RowLayout | undefined;

/** Undefined when plain rows cannot have these measurements. */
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

function isSame(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((one, i) => one === b[i]);
}

/** False for a text that UTF-8 changes, or that loses a byte order mark when it is read. */
export function isReadBack(text: string): boolean {
  return !text.startsWith("\uFEFF") && text.isWellFormed();
}
