import { Deadline, FOREVER_MS, groupName, type Precision, sleep, ticksOf } from "@ringtide/common";
import type { ArchivedTrash, ReplicaStorage, TimeRange, TrashHeader } from "@ringtide/engine";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import type { DeletionRecord } from "../base/deletion-record.ts";
import { isInside } from "../base/group-disks.ts";
import { activeArchives } from "../meta/awaiting-archives.ts";
import { shareSlots } from "./inventory.ts";
import type { TrashCallsParts } from "./trash-calls.ts";

const POLL_MS = 100;

/**
 * Returns this node's trash with the expired rows that an archive may lack, newest first. That includes deletions after
 * the end of its change range, because they hide rows of the range too. Missing trash is recorded as a loss of the feed.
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
  const ownFolders = () =>
    trash.folders.filter(
      (folder) => isInside(folder.directory, dataDirectory) && shareSlots(slotsOf(folder), slotsOf(storage)),
    );
  const presentNumbers = (): ReadonlySet<number> =>
    new Set([...ownFolders().flatMap(({ marks }) => marks), ...storage.unsavedMarks()].map(({ number }) => number));
  // The replica may have applied a deletion that this node's list does not have yet.
  if (Array.from(presentNumbers()).some((number) => number >= deletions.firstNumber + deletions.list.length))
    await coordinator.confirmMeta();
  const awaited = deletions.list.filter(({ archives }) => archives?.feeds.includes(feed));
  const needed = awaited.filter(({ atMs, isUndone }) => !isUndone && atMs > (done?.flushedMs ?? 0));
  const missing = await withoutTrash(needed, presentNumbers, options);
  if (missing.length > 0) {
    const { group } = storage;
    options.ports.logger.warn("this disk has no trash of a deletion; an archive may not get its expired rows", {
      group: groupName(group),
      deletion: missing[0]?.number,
      deletions: missing.length,
    });
    const lost = expiredTimesOf(missing, metaState.formation.precision);
    await coordinator.nextRange({ group, id: feed, has: undefined, note: undefined, lost, everyMs: 0 });
  }
  const byNumber = new Map(awaited.map((record) => [record.number, record]));
  const folders = ownFolders()
    .filter(({ index }) => index > doneIndex)
    .sort((a, b) => b.index - a.index);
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

/** A deletion is listed before it reaches the groups, so this waits for the trash of a recent one. */
async function withoutTrash(
  records: readonly DeletionRecord[],
  presentNumbers: () => ReadonlySet<number>,
  { ports: { clock }, writeTimeoutMs }: TrashCallsParts["options"],
): Promise<readonly DeletionRecord[]> {
  const deadline = new Deadline(clock, writeTimeoutMs);
  for (;;) {
    const present = presentNumbers();
    const missing = records.filter(({ number }) => !present.has(number));
    if (deadline.isOver || missing.every(({ atMs }) => atMs + writeTimeoutMs < clock.wallMs())) return missing;
    await sleep(clock, POLL_MS);
  }
}

/** Returns a range that contains all expired rows of these deletions. Only their trash could tell the exact times. */
function expiredTimesOf(records: readonly DeletionRecord[], precision: Precision): TimeRange {
  const range = { from: MAX_TIME, to: MIN_TIME };
  for (const { target, atMs, archives } of records) {
    const from = target.kind === "points" ? BigInt(target.from) : MIN_TIME;
    const last = target.kind === "points" ? BigInt(target.to) : MAX_TIME;
    const shortestMs = (archives?.ttls ?? []).reduce((least, { ttlMs }) => Math.min(least, ttlMs), FOREVER_MS);
    const cutoff = ticksOf(atMs - shortestMs, precision);
    const to = last < cutoff ? last : cutoff;
    if (from < range.from) range.from = from;
    if (to > range.to) range.to = to;
  }
  return range;
}
