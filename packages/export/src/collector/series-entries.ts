import type { ImportItem } from "@ringtide/engine";
import { columnFromValues, DataType, encodeBlock, knownEncoderVersion } from "@ringtide/tsfile";
import type { Entry } from "../packs.ts";
import { propertiesText } from "../series-table.ts";

type SeriesItem = Extract<ImportItem, { readonly kind: "series" }>;

/** The properties of this many series fit in one block, even at their maximum length. */
const SERIES_AT_ONCE = 100;

interface SeriesEntryOptions {
  /** Returns the properties table that still needs this series, if any. */
  readonly tableFor: (series: SeriesItem) => string | undefined;
  /** Returns true if the table may contain properties that have since been removed. */
  readonly mayBeStale: (table: string) => boolean;
  readonly encoderVersion: number;
}

/** Converts new and altered series to rows and deletions for the properties tables. */
export async function* seriesEntries(
  all: AsyncIterable<SeriesItem>,
  options: SeriesEntryOptions,
): AsyncGenerator<Entry> {
  let some: SeriesItem[] = [];
  let table = "";
  for await (const series of all) {
    const next = options.tableFor(series);
    if (next === undefined) continue;
    if (series.device !== some[0]?.device || some.length === SERIES_AT_ONCE) {
      yield* entriesOfDevice(table, some, options);
      some = [];
    }
    table = next;
    some.push(series);
  }
  yield* entriesOfDevice(table, some, options);
}

function* entriesOfDevice(
  table: string,
  some: readonly SeriesItem[],
  { mayBeStale, encoderVersion }: SeriesEntryOptions,
): Generator<Entry> {
  const device = some[0]?.device ?? "";
  const cells = some.map((series) => ({ name: series.measurements[0] ?? "", text: propertiesText(series) }));
  const empty = cells.flatMap(({ name, text }) => (text === undefined ? [name] : []));
  if (empty.length > 0 && mayBeStale(table))
    yield { kind: "deletion", table, device, measurements: empty, from: 0n, to: 0n };
  const filled = cells.filter(({ text }) => text !== undefined);
  if (filled.length === 0) return;
  const columns = filled.map(({ text }) => columnFromValues(DataType.TEXT, [text]));
  const batch = { rows: 1, times: { base: 0n, offsets: new Float64Array(1) }, columns };
  const block = encodeBlock(batch, knownEncoderVersion(encoderVersion));
  yield { kind: "rows", table, device, measurements: filled.map(({ name }) => name), block };
}
