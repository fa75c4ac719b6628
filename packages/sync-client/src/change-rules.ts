import {
  type DeletionItem,
  type ImportItem,
  type RangeReader,
  type SeriesItem,
  shownFormat,
  withoutDevicePairs,
} from "@ringtide/engine";
import type { CopyRefusal } from "@ringtide/proto";
import { blockBatch, blockOf, type EncoderVersion, typeChangeFor } from "@ringtide/tsfile";
import type { SenderSettings } from "./settings.ts";

interface RuleParts extends Pick<SenderSettings, "sendsDeletions"> {
  /** The negotiated protocol. It is 1 while any target node runs release 0.3.0. */
  readonly protocol: number;
  readonly isAhead: boolean;
  readonly reader: Pick<RangeReader, "seriesWithRows">;
  readonly holdBack: (series: readonly CopyRefusal[]) => void;
}

/** The newest encoder version that a 0.3.0 target reads. */
const RELEASE_3_ENCODER: EncoderVersion = 2;

/** Adapts the items of a range to `sync_deletes` and to the target's protocol. */
export class ChangeRules {
  readonly #parts: RuleParts;
  #withRows: Promise<ReadonlySet<number>> | undefined;

  constructor(parts: RuleParts) {
    this.#parts = parts;
  }

  /** Returns the item to send, or undefined to skip it. */
  apply(item: ImportItem): ImportItem | undefined | Promise<ImportItem | undefined> {
    if (item.kind === "deletion") return this.#deletion(item);
    if (item.kind === "rows" && this.#parts.protocol < 2)
      return { ...item, block: blockOf(blockBatch(item.block), RELEASE_3_ENCODER) };
    if (item.kind !== "series") return item;
    const tagged = this.#parts.protocol < 4 ? withoutDeviceTags(item) : item;
    // Targets up to 0.4.0 cannot decode these fields, and never widen a series.
    const series =
      this.#parts.protocol < 3
        ? { ...tagged, isInferred: undefined, widenedFrom: undefined }
        : withSentWidening(tagged);
    if (this.#parts.protocol < 2) return this.#seriesForRelease3(series);
    // The target merges each change with the previous properties, so only the main feed sends them, in order.
    return this.#parts.isAhead ? { ...series, ...NO_PROPERTIES, change: { before: {} } } : series;
  }

  #deletion(item: DeletionItem): ImportItem | undefined {
    const { sendsDeletions, protocol, holdBack } = this.#parts;
    if (sendsDeletions === false) return undefined;
    if (sendsDeletions === "all") return { ...item, isGuarded: false };
    if (item.isGuarded !== true || protocol >= 2) return item;
    const reason = item.dropsSeries
      ? "the series is kept, because a 0.3.0 target cannot check whether it has other rows"
      : "a 0.3.0 target cannot check whether it has other rows in the deleted time range";
    if (item.from < item.to) holdBack(item.measurements.map((name) => ({ path: `${item.device}.${name}`, reason })));
    return undefined;
  }

  /** A 0.3.0 target replaces all properties of a series, so skip a new one if its rows would create the same. */
  async #seriesForRelease3({ change, ...item }: SeriesItem): Promise<ImportItem | undefined> {
    const { type, encoding, compression, alias, tags, attributes, settings, isAligned } = item;
    const usual = shownFormat({ type });
    const isPlain = encoding === usual.encoding && compression === usual.compression && isAligned !== true;
    const hasNone = (alias ?? tags ?? attributes ?? settings) === undefined;
    const hadNone = change?.before !== undefined && Object.values(change.before).every((one) => one === undefined);
    if (!isPlain || !hasNone || !hadNone) return item;
    this.#withRows ??= this.#parts.reader.seriesWithRows();
    return (await this.#withRows).has(item.place.minor) ? undefined : item;
  }
}

/** The protocol marks only integer series that became DOUBLE. The target widens the others when their rows arrive. */
function withSentWidening(item: SeriesItem): SeriesItem {
  const { widenedFrom, type } = item;
  if (widenedFrom === undefined || typeChangeFor(widenedFrom, type) === "integerToDouble") return item;
  return { ...item, widenedFrom: undefined };
}

/** In a target with nodes of 0.5.0, only some replicas would pass them on to new series. */
function withoutDeviceTags(item: SeriesItem): SeriesItem {
  const { change } = item;
  const before = change?.before && withoutDevicePairs(change.before);
  return { ...withoutDevicePairs(item), change: change && { ...change, before } };
}

const NO_PROPERTIES = { alias: undefined, tags: undefined, attributes: undefined, settings: undefined } as const;
