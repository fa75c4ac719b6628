import { groupName } from "@ringtide/common";
import type { ArchivedTrash, ReplicaStorage, TrashHeader } from "@ringtide/engine";
import { isInside } from "../base/group-disks.ts";
import { activeArchives } from "../meta/awaiting-archives.ts";
import { shareSlots } from "./inventory.ts";
import type { TrashCallsParts } from "./trash-calls.ts";

/**
 * Returns this node's trash with the expired rows that an archive may lack, newest first. That includes deletions after
 * the end of its change range, because they hide rows of the range too.
 */
export async function trashForArchive(
  { metaState, coordinator, trash, options }: Pick<TrashCallsParts, "metaState" | "coordinator" | "trash" | "options">,
  feed: number,
  storage: ReplicaStorage,
  dataDirectory: string,
): Promise<readonly ArchivedTrash[]> {
  if (!activeArchives(metaState.exports).some((archive) => archive.feed === feed)) return [];
  const { deletions, plan } = metaState;
  const done = storage.feeds().find(({ id }) => id === feed)?.done;
  const doneIndex = done?.index ?? 0;
  const formedSlots = new Map(plan.formed.store().map(({ group, slots }) => [group, slots]));
  const slotsOf = ({ group, slots }: Pick<TrashHeader, "group" | "slots">) => slots ?? formedSlots.get(group) ?? [];
  const own = trash.folders.filter(
    (folder) => isInside(folder.directory, dataDirectory) && shareSlots(slotsOf(folder), slotsOf(storage)),
  );
  const present = new Set(
    [...own.flatMap(({ marks }) => marks), ...storage.unsavedMarks()].map(({ number }) => number),
  );
  // The replica may have applied a deletion that this node's list does not have yet.
  if (present.values().some((number) => number >= deletions.firstNumber + deletions.list.length))
    await coordinator.confirmMeta();
  const awaited = deletions.list.filter(({ archives }) => archives?.feeds.includes(feed));
  const missing = awaited.filter(({ number, atMs }) => !present.has(number) && atMs > (done?.flushedMs ?? 0));
  if (missing.length > 0)
    options.ports.logger.warn("this disk has no trash of a deletion; an archive may not get its expired rows", {
      group: groupName(storage.group),
      deletion: missing[0]?.number,
      deletions: missing.length,
    });
  const byNumber = new Map(awaited.map((record) => [record.number, record]));
  const folders = own.filter(({ index }) => index > doneIndex).sort((a, b) => b.index - a.index);
  return folders.flatMap(({ directory, files, marks: all }) => {
    const marks = all.flatMap((mark) => {
      const record = byNumber.get(mark.number);
      if (record?.archives === undefined || record.name !== mark.name || mark.devices === 0) return [];
      return [{ ...mark, atMs: record.atMs, ttls: record.archives.ttls }];
    });
    // Only the oldest files can be left out, because each file may overwrite values of those before it.
    const first = files.findIndex(({ index }) => index > doneIndex);
    return marks.length === 0 ? [] : [{ directory, marks, files: first < 0 ? [] : files.slice(first) }];
  });
}
