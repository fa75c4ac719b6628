import { RingtideError } from "@ringtide/common";
import { type Feed, type FeedPosition, isSamePosition } from "../feeds/feed.ts";
import type { DataFile } from "../files/data-file.ts";
import { decodeFile } from "../store/records.ts";
import { KeyTag, type StoreEntry } from "../store/store.ts";
import { type ExportSource, exportSnapshot } from "./export.ts";
import { STATE_KEYS } from "./state-records.ts";

/*
 * Exports a change range: the changes between two feed positions in a group's log. Files are never compacted across a
 * feed position, so the files between two positions contain exactly the rows written between them.
 */

/** Writes the range of a feed to `directory`; see `ReplicaStorage.exportRange`. */
export async function exportRange(
  source: ExportSource,
  feedNow: () => Feed | undefined,
  end: FeedPosition,
  directory: string,
  hasEarlierDeletions: boolean,
): Promise<void> {
  const { group, checkpoint } = source;
  // The callback runs under the checkpoint lock. Once the feed has advanced, the range's deletions may be gone.
  await exportSnapshot(source, directory, (files) => {
    const feed = feedNow();
    if (feed?.end === undefined || !isSamePosition(feed.end, end))
      throw new RingtideError(
        "BORDER_UNKNOWN",
        `group ${group}: the feed has no change range that ends at entry ${end.index}`,
      );
    if (checkpoint().index < end.index)
      throw new RingtideError(
        "NO_CHECKPOINT",
        `group ${group}: this replica has not flushed up to entry ${end.index} yet`,
      );
    return selectRange(files, feed, end.index, hasEarlierDeletions);
  });
}

/** Selects a range's files, the records needed to read them, its new and altered series, and its deletions. */
function selectRange(all: readonly DataFile[], { id, done, end }: Feed, last: number, hasEarlierDeletions: boolean) {
  const first = done?.index ?? 0;
  const isWithin = (index: number) => index > first && index <= last;
  const files = all.filter(({ record }) => isWithin(record.order));
  const hasNewSeries = done?.nextSeriesId !== end?.nextSeriesId;
  const devices = new Set<number>();
  for (const file of files) for (const id of file.deviceIds()) devices.add(id);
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
        // A first range has the rows as of its end. Earlier deletions concern only rows from another feed.
        return (done !== undefined || hasEarlierDeletions) && isWithin(number(0));
      default:
        return false;
    }
  };
  return { files, takesEntry };
}
