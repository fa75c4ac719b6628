import { type DeletionItem, type ImportItem, type RangeReader, type SeriesItem, shownFormat } from "@ringtide/engine";
import type { CopyRefusal } from "@ringtide/proto";
import type { SenderSettings } from "./settings.ts";

interface RuleParts extends Pick<SenderSettings, "sendsDeletions"> {
  /** The protocol that both ends speak. A centre with a node of release 0.3.0 speaks 1. */
  readonly protocol: number;
  /** True for a range that is sent ahead of older ones. */
  readonly isAhead: boolean;
  readonly reader: Pick<RangeReader, "seriesWithRows">;
  readonly holdBack: (series: readonly CopyRefusal[]) => void;
}

/** Adapts the deletions and series of a range to `sync_deletes` and to what the centre understands. */
export class ChangeRules {
  readonly #parts: RuleParts;
  #withRows: Promise<ReadonlySet<number>> | undefined;

  constructor(parts: RuleParts) {
    this.#parts = parts;
  }

  /** Undefined: the item is not sent. */
  apply(item: ImportItem): ImportItem | undefined | Promise<ImportItem | undefined> {
    if (item.kind === "deletion") return this.#deletion(item);
    if (item.kind !== "series") return item;
    if (this.#parts.protocol < 2) return this.#seriesForRelease3(item);
    // The centre merges a change with the properties that came before it. So they travel in order, with the usual feed.
    return this.#parts.isAhead ? { ...item, ...NO_PROPERTIES, change: { before: {} } } : item;
  }

  #deletion(item: DeletionItem): ImportItem | undefined {
    const { sendsDeletions, protocol, holdBack } = this.#parts;
    if (sendsDeletions === false) return undefined;
    if (sendsDeletions === "all") return { ...item, isGuarded: false };
    if (item.isGuarded !== true || protocol >= 2) return item;
    const reason = item.dropsSeries
      ? "the series stays, because a 0.3.0 centre cannot check whether it has other rows"
      : "a 0.3.0 centre cannot tell whether it keeps other rows in the deleted time range";
    if (item.from < item.to) holdBack(item.measurements.map((name) => ({ path: `${item.device}.${name}`, reason })));
    return undefined;
  }

  /** Such a centre replaces all properties of a series that is sent. So a new one is left out if its rows create the same. */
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

const NO_PROPERTIES = { alias: undefined, tags: undefined, attributes: undefined, settings: undefined } as const;
