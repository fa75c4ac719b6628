import type { ImportItem, SeriesItem } from "@ringtide/engine";
import { typeChangeFor } from "@ringtide/tsfile";
import type { SenderSettings } from "./settings.ts";

interface ChangeRules extends Pick<SenderSettings, "sendsDeletions"> {
  readonly isAhead: boolean;
}

const NO_PROPERTIES = { alias: undefined, tags: undefined, attributes: undefined, settings: undefined } as const;

/** Adapts an item of a range to `sync_deletes` and to its feed. Returns undefined to skip it. */
export function itemToSend(item: ImportItem, { sendsDeletions, isAhead }: ChangeRules): ImportItem | undefined {
  if (item.kind === "deletion") {
    if (sendsDeletions === false) return undefined;
    return sendsDeletions === "all" ? { ...item, isGuarded: false } : item;
  }
  if (item.kind !== "series") return item;
  const series = withSentWidening(item);
  // The target merges each change with the previous properties, so only the main feed sends them, in order.
  return isAhead ? { ...series, ...NO_PROPERTIES, change: { before: {} } } : series;
}

/** The protocol marks only integer series that became DOUBLE. The target widens the others when their rows arrive. */
function withSentWidening(item: SeriesItem): SeriesItem {
  const { widenedFrom, type } = item;
  if (widenedFrom === undefined || typeChangeFor(widenedFrom, type) === "integerToDouble") return item;
  return { ...item, widenedFrom: undefined };
}
