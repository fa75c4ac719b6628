import type { ByteReader, ByteWriter } from "@ringtide/common";

/** Both ends are inclusive. */
interface Span {
  readonly from: bigint;
  readonly to: bigint;
}

/**
 * The time spans in which the series of a deletion had visible rows. Only these spans are deleted at a sync target, which may
 * keep rows for longer. Applying an entry reads no data files, so the leader finds the spans and appends them to the entry.
 */
export interface VisibleRows {
  /** The spans by series id. Series with equal spans share one array. A series without an entry had no rows. */
  readonly bySeries: ReadonlyMap<number, readonly Span[]>;
  /** By device path, the span of rows that entered the log during the leader's read. It applies to all its series. */
  readonly byDevice: ReadonlyMap<string, Span>;
}

/** Encoded sizes, which the leader uses to stay within the entry size limit. `device` excludes the path. */
export const VISIBLE_ROWS_BYTES = { head: 8, series: 8, spanList: 8, span: 16, device: 20 } as const;

export function writeVisibleRows(writer: ByteWriter, { bySeries, byDevice }: VisibleRows): void {
  const groups = Map.groupBy(bySeries.keys(), (id) => bySeries.get(id) ?? []);
  writer.u32(groups.size);
  for (const [spans, ids] of groups) {
    writer.u32(spans.length);
    for (const { from, to } of spans) writer.i64(from).i64(to);
    writer.u32(ids.length);
    for (const id of ids) writer.u53(id);
  }
  writer.u32(byDevice.size);
  for (const [path, { from, to }] of byDevice) writer.text(path).i64(from).i64(to);
}

export function readVisibleRows(reader: ByteReader): VisibleRows {
  const readSpan = (): Span => ({ from: reader.i64(), to: reader.i64() });
  const bySeries = new Map<number, readonly Span[]>();
  for (let groups = reader.count(VISIBLE_ROWS_BYTES.spanList); groups > 0; groups--) {
    const spans = Array.from({ length: reader.count(VISIBLE_ROWS_BYTES.span) }, readSpan);
    for (let ids = reader.count(VISIBLE_ROWS_BYTES.series); ids > 0; ids--) bySeries.set(reader.u53(), spans);
  }
  const byDevice = new Map<string, Span>();
  for (let left = reader.count(VISIBLE_ROWS_BYTES.device); left > 0; left--) byDevice.set(reader.text(), readSpan());
  return { bySeries, byDevice };
}
