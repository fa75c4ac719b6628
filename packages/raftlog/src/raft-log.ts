import { assert, type GroupNumber, groupName, hasCode, RingtideError } from "@ringtide/common";
import type { Entry } from "@ringtide/raft";
import type { Batch } from "./batch.ts";
import { findDamage, type SegmentCheck } from "./check-segments.ts";
import { Committer, logMetrics } from "./committer.ts";
import { GroupLog, NOT_TRUNCATED } from "./group-log.ts";
import type { AppendBatch, RaftLogOptions, RecoveredGroup } from "./options.ts";
import { decodeEntry, MAX_BODY_BYTES, recordBytes } from "./record.ts";
import { type Recovered, recover } from "./recovery.ts";
import { Reclaimer, type Segment, type SegmentList } from "./segment.ts";
import { Truncator } from "./truncator.ts";

/** Up to this many bytes of other groups' records are read and skipped, which is cheaper than a second read. */
const READ_ALONG_BYTES = 16 * 1024;
/** The maximum size of one file read, unless a single record is larger. */
const READ_BYTES = 4 * 1024 * 1024;

interface Place {
  readonly index: number;
  readonly term: number;
  readonly position: number;
  readonly length: number;
}

/** Records in one segment that are fetched with a single read. */
interface Run {
  readonly segment: Segment;
  readonly places: Place[];
  readonly start: number;
  end: number;
}

/** Reads entries from the segments. */
class EntryReader {
  readonly #segments: SegmentList;
  readonly #committer: Committer;

  constructor(segments: SegmentList, committer: Committer) {
    this.#segments = segments;
    this.#committer = committer;
  }

  async read(log: GroupLog, fromIndex: number, throughIndex: number, maxBytes: number): Promise<Entry[]> {
    const range = `[${log.firstIndex}, ${log.lastIndex}] of ${groupName(log.group)}`;
    assert(
      fromIndex >= log.firstIndex && fromIndex <= throughIndex && throughIndex <= log.lastIndex,
      `reading [${fromIndex}, ${throughIndex}] outside of ${range}`,
    );
    const runs = this.#plan(placesOf(log, fromIndex, throughIndex, maxBytes));
    // The log may be truncated or overwritten during the read. The planned locations stay valid while their files are
    // open.
    for (const { segment } of runs) segment.retain();
    try {
      if ((runs.at(-1)?.end ?? 0) > this.#committer.durable) await this.#committer.settled();
      const entries: Entry[] = [];
      for (const run of runs) await readRun(log, run, entries);
      return entries;
    } finally {
      for (const { segment } of runs) await segment.release();
    }
  }

  #plan(places: readonly Place[]): Run[] {
    const runs: Run[] = [];
    for (const place of places) {
      const end = place.position + place.length;
      const run = runs.at(-1);
      const segment = this.#segments.holding(place.position);
      const joins =
        run !== undefined &&
        run.segment === segment &&
        place.position - run.end <= READ_ALONG_BYTES &&
        end - run.start <= READ_BYTES;
      if (joins) {
        run.places.push(place);
        run.end = end;
      } else runs.push({ segment, places: [place], start: place.position, end });
    }
    return runs;
  }
}

function placesOf(log: GroupLog, fromIndex: number, throughIndex: number, maxBytes: number): Place[] {
  const places: Place[] = [];
  let bytes = 0;
  for (let index = fromIndex; index <= throughIndex; index++) {
    const length = log.length(index);
    bytes += length;
    if (bytes > maxBytes && places.length > 0) break;
    places.push({ index, term: log.term(index) ?? 0, position: log.position(index), length });
  }
  return places;
}

async function readRun(log: GroupLog, { segment, places, start, end }: Run, into: Entry[]): Promise<void> {
  const bytes = new Uint8Array(end - start);
  const count = await segment.file.read(bytes, start - segment.base);
  for (const place of places) {
    const at = place.position - start;
    const offset = place.position - segment.base;
    const broken = (problem: string, cause?: unknown) =>
      new RingtideError(
        "DISK_CORRUPT",
        `${segment.path}: at byte ${offset}: entry ${place.index} of ${groupName(log.group)}: ${problem}`,
        { details: { file: segment.path, offset, group: log.group, index: place.index }, cause },
      );
    if (at + place.length > count) throw broken("the file ends before the end of the record");
    const { group, entry } = decodePlace(bytes.subarray(at, at + place.length), broken);
    if (group !== log.group || entry.index !== place.index || entry.term !== place.term)
      throw broken("found a different record");
    into.push(entry);
  }
}

function decodePlace(record: Uint8Array, broken: (problem: string, cause: unknown) => RingtideError) {
  try {
    return decodeEntry(record, 0);
  } catch (error) {
    if (hasCode(error, "FRAME_MALFORMED")) throw broken("checksum mismatch", error);
    throw error;
  }
}

/**
 * The node's write-ahead log: the entries and hard states of all its Raft groups, committed together to one sequence of
 * segment files. `append` takes effect in memory immediately, and resolves when it is durable.
 */
export class RaftLog {
  readonly directory: string;
  readonly #groups: Map<GroupNumber, GroupLog>;
  readonly #segments: SegmentList;
  readonly #recovered: Recovered;
  readonly #committer: Committer;
  readonly #truncator: Truncator;
  readonly #reader: EntryReader;
  readonly #reclaimer: Reclaimer;
  readonly #rotateBytes: number;
  #closed: Promise<void> | undefined;

  private constructor(options: RaftLogOptions, recovered: Recovered) {
    this.directory = options.directory;
    this.#recovered = recovered;
    this.#rotateBytes = options.rotateBytes ?? Number.POSITIVE_INFINITY;
    this.#groups = recovered.groups;
    this.#segments = recovered.segments;
    this.#committer = new Committer({
      ...options,
      identity: recovered.identity,
      segments: recovered.segments,
      truncationFile: recovered.truncationFile,
      hardStateFile: recovered.hardStateFile,
      hardStates: () => new Map([...this.#groups.values()].map((log) => [log.group, log.hardState])),
      metrics: logMetrics(options.metrics),
    });
    this.#reclaimer = new Reclaimer(options);
    this.#truncator = new Truncator({
      ...options,
      segments: recovered.segments,
      groups: recovered.groups,
      committer: this.#committer,
      truncationFile: recovered.truncationFile,
      reclaimer: this.#reclaimer,
      restateHardState: (log) => this.#restate(log),
    });
    this.#reader = new EntryReader(recovered.segments, this.#committer);
  }

  /**
   * Opens or creates the log in a directory. Truncates a torn tail. Skips each damaged range with a warning, and marks
   * the groups that lost entries as `damaged`.
   * Rejects with:
   * - DISK_CORRUPT, naming file and offset, if `cuts` or all segments are lost, or a vote may be;
   * - FORMAT_UNKNOWN if a later version wrote the log;
   * - DATA_DIR_FOREIGN if the log belongs to another node;
   * - DISK_FULL if the disk is full.
   */
  static async open(options: RaftLogOptions): Promise<RaftLog> {
    assert(options.segmentBytes > 0, `segments of ${options.segmentBytes} bytes`);
    const recovered = await recover(options);
    const log = new RaftLog(options, recovered);
    try {
      const restated = recovered.groupsToRestate.map((group) => log.#restate(log.#known(group)));
      await Promise.all([...restated, log.#committer.mark()]);
      await log.#register();
      log.#committer.waitForRoom();
    } catch (error) {
      await log.close();
      throw error;
    }
    return log;
  }

  #restate({ group, hardState }: GroupLog): Promise<void> {
    return this.append(group, { hardState, entries: [] });
  }

  /** Brings `cuts` up to date after damage or an upgrade, so that the next start can detect a loss. */
  async #register(): Promise<void> {
    const { truncationFile, restatedFrom, isRegistered } = this.#recovered;
    if (restatedFrom !== undefined) truncationFile.hardStatesFrom = restatedFrom;
    if (restatedFrom !== undefined || !isRegistered) await truncationFile.write();
  }

  /** Returns all groups in the log, sorted by number. */
  groups(): readonly RecoveredGroup[] {
    const logs = [...this.#groups.values()].sort((a, b) => a.group - b.group);
    return logs.map((log) => log.describe(this.#committer.durable));
  }

  /** Returns the group's current state, or undefined if the group is not in the log. */
  group(group: GroupNumber): RecoveredGroup | undefined {
    return this.#groups.get(group)?.describe(this.#committer.durable);
  }

  /**
   * Appends entries, hard state or both, and resolves when they are durable. The first entry may overwrite: the group's
   * log is truncated from its index on.
   * TABLET_TOO_LARGE and SHUTTING_DOWN mean that nothing was appended. After a disk error the log has failed, and it is
   * unknown what is durable.
   * A slow or full disk never causes a rejection, because a group cannot continue without the entries that its Raft
   * core handed over. The cores limit their unapplied entries, which also bounds the backlog here.
   */
  append(group: GroupNumber, batch: AppendBatch): Promise<void> {
    try {
      return this.#append(group, batch);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** All appends of a batch share its promise. */
  #append(group: GroupNumber, { hardState, entries }: AppendBatch): Promise<void> {
    if (hardState === undefined && entries.length === 0) return this.#committer.settled();
    for (const entry of entries) this.#checkSize(group, entry);
    this.#committer.checkOpen();
    const known = this.#groups.get(group);
    const log = known ?? new GroupLog(group, NOT_TRUNCATED);
    log.check(hardState, entries);
    const batch = this.#committer.batch();
    if (known === undefined) this.#begin(log, batch);
    if (hardState !== undefined) {
      log.hardState = hardState;
      log.hardStatePosition = batch.addHardState(group, hardState);
    }
    for (const entry of entries) log.put(entry.index, entry.term, batch.addEntry(group, entry), recordBytes(entry));
    log.appendedUpTo = batch.end;
    return batch.done;
  }

  /** Adds a new group. No earlier record belongs to it, so earlier damage does not affect it. */
  #begin(log: GroupLog, batch: Batch): void {
    log.ignored = [{ from: 0, to: batch.start }];
    batch.beginsGroup = true;
    this.#groups.set(log.group, log);
  }

  /**
   * The configured entry size limit is enforced when entries are proposed. Only the record format's limit applies here,
   * because committed entries must be accepted.
   */
  #checkSize(group: GroupNumber, { index, payload }: Entry): void {
    if (payload.length <= MAX_BODY_BYTES) return;
    throw new RingtideError(
      "TABLET_TOO_LARGE",
      `entry ${index} of ${groupName(group)} has ${payload.length} bytes; the log allows at most ${MAX_BODY_BYTES}`,
    );
  }

  /**
   * Reads entries from `fromIndex` through `throughIndex`, up to `maxBytes` of records but at least one entry. Both
   * indexes must be in [firstIndex, lastIndex]. Waits for entries that are not durable yet.
   * Rejects with DISK_CORRUPT if a record differs from what was appended; `details` has file, offset, group and index.
   */
  async read(group: GroupNumber, fromIndex: number, throughIndex: number, maxBytes: number): Promise<Entry[]> {
    return this.#reader.read(this.#known(group), fromIndex, throughIndex, maxBytes);
  }

  /** Known for every index in [firstIndex − 1, lastIndex]. Index 0 of a log that was never truncated has term 0. */
  term(group: GroupNumber, index: number): number | undefined {
    return (this.#groups.get(group) ?? new GroupLog(group, NOT_TRUNCATED)).term(index);
  }

  /**
   * Durably removes the entries below `belowIndex`, which is at most lastIndex + 1, and unlinks the segments that no
   * group needs. DISK_FULL leaves the log consistent, and a later truncation finishes the work.
   */
  async truncatePrefix(group: GroupNumber, belowIndex: number): Promise<void> {
    await this.#truncator.truncatePrefix(this.#known(group).group, belowIndex);
    // A new segment may have to wait for disk space, so it must not hold up the truncations that free some.
    const hasRotated = await this.#committer.rotateAbove(this.#rotateBytes);
    if (hasRotated && this.#closed === undefined) await this.#truncator.unlinkUnneeded();
  }

  /** Begins a new segment. Returns a position that all earlier appends precede. Rejects if the disk is full. */
  async rotate(): Promise<number> {
    this.#committer.checkOpen();
    this.#committer.checkRoom();
    const position = this.#segments.last.end;
    await this.#committer.rotateAbove(0);
    return position;
  }

  /** Unlinks the segments that no group needs. Returns true if none is left before a position from `rotate`. */
  async unlinkBefore(position: number): Promise<boolean> {
    this.#committer.checkOpen();
    await this.#truncator.unlinkUnneeded();
    const isFree = this.#segments.first.base >= position;
    // A concurrent truncation takes segments off the list before it unlinks them.
    await this.#truncator.settled();
    return isFree;
  }

  /**
   * Durably replaces the group's log with an empty one that begins at `firstIndex`, after an entry with `termBefore`.
   * The group may be new. Its hard state and `damaged` flag are kept.
   * A crash leaves either the old log or the new one; an error leaves the old one. Nothing may be appended to the group
   * during the reset.
   */
  async reset(group: GroupNumber, firstIndex: number, termBefore: number): Promise<void> {
    assert(firstIndex >= 1 && termBefore >= 0, `${groupName(group)} reset to ${firstIndex} after term ${termBefore}`);
    this.#committer.checkOpen();
    await this.#truncator.reset(group, { firstIndex, termBefore });
  }

  /**
   * Drops everything about the group except its term and vote, with the same guarantees as `reset`. The group may be
   * new. A later replica on this node may be missing entries that an earlier one acknowledged, so the group is marked
   * `damaged` until it has caught up.
   */
  async forget(group: GroupNumber): Promise<void> {
    this.#committer.checkOpen();
    await this.#truncator.forget(group);
  }

  /** Durably clears the `damaged` flag, once the group has recovered the entries that it lost. */
  async trust(group: GroupNumber): Promise<void> {
    this.#committer.checkOpen();
    await this.#truncator.mark(this.#known(group).group, false);
  }

  /** Durably marks the group `damaged` until `trust`: its disk was rolled back, so acknowledged entries are missing. */
  async distrust(group: GroupNumber): Promise<void> {
    this.#committer.checkOpen();
    await this.#truncator.mark(this.#known(group).group, true);
  }

  #known(group: GroupNumber): GroupLog {
    const log = this.#groups.get(group);
    assert(log !== undefined, `${groupName(group)} is not in the log`);
    return log;
  }

  /** Rereads all durable records. Returns the first damage that the next start would also find. */
  findDamage(check: SegmentCheck): Promise<RingtideError | undefined> {
    return findDamage(this.#segments, this.#recovered.gaps, () => this.#committer.durable, check);
  }

  /** The total size of all segments. */
  sizeBytes(): number {
    return this.#segments.last.end - this.#segments.first.base;
  }

  /** The total record size of the group's entries from `index` on. */
  groupBytesSince(group: GroupNumber, index: number): number {
    return this.#groups.get(group)?.bytesSince(index) ?? 0;
  }

  /**
   * The size of the shared log, over all groups, from the group's entry `index` (or its first entry, if that one was
   * truncated) to the end. A restart rereads these bytes for this group, and they cannot be unlinked until the group's
   * log is truncated. Returns 0 if `index` is beyond the group's last entry.
   */
  bytesFrom(group: GroupNumber, index: number): number {
    const log = this.#groups.get(group);
    if (log === undefined || index > log.lastIndex) return 0;
    return this.#segments.last.end - log.position(Math.max(index, log.firstIndex));
  }

  /**
   * The size of all segments before the current one, if the oldest of them has the group's entry `index`. Otherwise 0:
   * truncating the group's log from that entry on would unlink nothing yet.
   */
  bytesPinnedBy(group: GroupNumber, index: number): number {
    const { first, last } = this.#segments;
    const position = last.end - this.bytesFrom(group, index);
    return position < first.end ? last.base - first.base : 0;
  }

  /** True while appends are waiting for disk space. They resume automatically. */
  get isDiskFull(): boolean {
    return this.#committer.isDiskFull;
  }

  /** Prepares for `close`: current and future appends that find the disk full reject with SHUTTING_DOWN. */
  endWaitForRoom(): void {
    this.#committer.endWaitForRoom();
  }

  /** The age of the oldest append that is not durable yet; 0 when there is none. */
  oldestPendingSyncMs(): number {
    return this.#committer.oldestPendingMs();
  }

  /**
   * Commits pending appends, then closes the files. Later appends reject, and those that are waiting for disk space
   * reject with SHUTTING_DOWN. A second call waits for the first.
   */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    await this.#committer.close();
    await this.#truncator.settled();
    for (const segment of this.#segments) await segment.drop();
    await this.#reclaimer.close();
    await this.#recovered.hardStateFile.close();
  }
}
