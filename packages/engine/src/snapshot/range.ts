import { RingtideError } from "@ringtide/common";
import { type Border, type Feed, isSameBorder } from "../feeds/feed.ts";
import type { DataFile } from "../files/data-file.ts";
import { decodeFile } from "../store/records.ts";
import { KeyTag, type StoreEntry } from "../store/store.ts";
import { type ExportSource, exportSnapshot } from "./export.ts";
import { STATE_KEYS } from "./state-records.ts";

/*
 * The range of a feed: what happened between two borders of a group's log. Files are never merged across a border, so
 * the files between two of them have exactly the rows of that time.
 */

/** Writes the range of a feed to `directory`; see `ReplicaStorage.exportRange`. */
export async function exportRange(
  source: ExportSource,
  feedNow: () => Feed | undefined,
  end: Border,
  directory: string,
): Promise<void> {
  const { group, checkpoint } = source;
  // Called while no checkpoint is written. Once the feed has moved on, deletions of the range may be gone.
  await exportSnapshot(source, directory, (files) => {
    const feed = feedNow();
    if (feed?.end === undefined || !isSameBorder(feed.end, end))
      throw new RingtideError(
        "BORDER_UNKNOWN",
        `group ${group}: the feed has no range that ends at entry ${end.index}`,
      );
    if (checkpoint().index < end.index)
      throw new RingtideError(
        "NO_CHECKPOINT",
        `group ${group}: this replica has no files up to entry ${end.index} yet`,
      );
    return selectRange(files, feed, end.index);
  });
}

/** Chooses the files of a range, what is needed to read them, new and altered series, and deletions. */
function selectRange(all: readonly DataFile[], { id, done, end }: Feed, last: number) {
  const first = done?.index ?? 0;
  const isWithin = (index: number) => index > first && index <= last;
  const files = all.filter(({ record }) => isWithin(record.order));
  const hasNewSeries = done?.nextSeriesId !== end?.nextSeriesId;
  const devices = new Set(files.flatMap((file) => file.devices().map(({ id }) => id)));
  const takesEntry = ([key, value]: StoreEntry): boolean => {
    const number = (at: number) => STATE_KEYS.number(key, at);
    switch (key[0]) {
      case KeyTag.ownership:
        return true;
      case KeyTag.feed:
        return number(0) === id;
      case KeyTag.device:
        return hasNewSeries || devices.has(number(0));
      case KeyTag.deletion:
        return devices.has(number(1));
      case KeyTag.file:
        return isWithin(decodeFile(number(0), value).order);
      case KeyTag.keptDeletion:
        return isWithin(number(0));
      default:
        return false;
    }
  };
  return { files, takesEntry };
}
