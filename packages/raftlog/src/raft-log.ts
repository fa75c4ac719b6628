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

/** Records of other groups up to this length are read along: that is cheaper than a second read. */
const READ_ALONG_BYTES = 16 * 1024;
/** The most bytes of one read from a file, unless a single record is larger. */
const READ_BYTES = 4 * 1024 * 1024;

interface Place {
  readonly index: number;
  readonly term: number;
  readonly position: number;
  readonly length: number;
}

/** Places in one segment that are read together. */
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
    // The log may be cut or overwritten while this reads. The places as of now stay valid while their files are open.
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
    if (at + place.length > count) throw broken("the file ends before it");
    const { group, entry } = decodePlace(bytes.subarray(at, at + place.length), broken);
    if (group !== log.group || entry.index !== place.index || entry.term !== place.term)
      throw broken("another record stands there");
    into.push(entry);
  }
}

function decodePlace(record: Uint8Array, broken: (problem: string, cause: unknown) => RingtideError) {
  try {
    return decodeEntry(record, 0);
  } catch (error) {
    if (hasCode(error, "FRAME_MALFORMED")) throw broken("its checksum fails", error);
    throw error;
  }
}

/**
 * The node's log: entries and hard states of all its Raft groups, in one sequence of segment files, committed together.
 * `append` takes effect in memory at once, and resolves when it is durable.
 */
export class RaftLog {
  readonly #groups: Map<GroupNumber, GroupLog>;
  readonly #segments: SegmentList;
  readonly #recovered: Recovered;
  readonly #committer: Committer;
  readonly #truncator: Truncator;
  readonly #reader: EntryReader;
  readonly #reclaimer: Reclaimer;
  #closed: Promise<void> | undefined;

  private constructor(options: RaftLogOptions, recovered: Recovered) {
    this.#recovered = recovered;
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
   * Opens the log of a directory, or creates it. Cuts a torn tail. Leaves out damaged parts, each with a warning, and
   * marks the groups that lost entries as `damaged`.
   * Rejects with:
   * - DISK_CORRUPT, naming file and offset, when `cuts` is lost, or all segments, or perhaps a vote;
   * - FORMAT_UNKNOWN when a later version wrote the log;
   * - DATA_DIR_FOREIGN when the log belongs to another node;
   * - DISK_FULL when there is no room.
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

  /** Writes to `cuts` what it lacks after damage or an upgrade, so that the next start can notice a loss. */
  async #register(): Promise<void> {
    const { truncationFile, restatedFrom, isRegistered } = this.#recovered;
    if (restatedFrom !== undefined) truncationFile.hardStatesFrom = restatedFrom;
    if (restatedFrom !== undefined || !isRegistered) await truncationFile.write();
  }

  /** All groups that the log knows, by number. */
  groups(): readonly RecoveredGroup[] {
    const logs = [...this.#groups.values()].sort((a, b) => a.group - b.group);
    return logs.map((log) => log.describe(this.#committer.durable));
  }

  /** The group as it is now. Undefined when the log has nothing of it. */
  group(group: GroupNumber): RecoveredGroup | undefined {
    return this.#groups.get(group)?.describe(this.#committer.durable);
  }

  /**
   * Appends entries, hard state or both. Resolves when they are durable. The first entry may overwrite: the group's log
   * is truncated from its index on.
   * TABLET_TOO_LARGE and SHUTTING_DOWN: nothing was done. After an error of the disk the log has failed, and nobody
   * knows what is durable.
   * Nothing is refused because a disk is slow or full: a group cannot continue without the entries that its core handed
   * over. The cores limit the entries that are not applied yet, and so also what waits here.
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

  /** Begins a new group. Nothing that is in the log so far belongs to it, so damage there does not concern it. */
  #begin(log: GroupLog, batch: Batch): void {
    log.ignored = [{ from: 0, to: batch.start }];
    batch.beginsGroup = true;
    this.#groups.set(log.group, log);
  }

  /**
   * A size limit for entries applies where they are proposed. Here only a record's own limit counts, because committed
   * entries must be taken.
   */
  #checkSize(group: GroupNumber, { index, payload }: Entry): void {
    if (payload.length <= MAX_BODY_BYTES) return;
    throw new RingtideError(
      "TABLET_TOO_LARGE",
      `entry ${index} of ${groupName(group)} has ${payload.length} bytes, a log holds at most ${MAX_BODY_BYTES}`,
    );
  }

  /**
   * Reads entries from `fromIndex` up to and including `throughIndex`: as many as have `maxBytes` of records, but at
   * least one. Both indexes must be in [firstIndex, lastIndex]. Waits for entries that are not durable yet.
   * DISK_CORRUPT when a record is not what was appended. Its `details` have file, offset, group and index.
   */
  async read(group: GroupNumber, fromIndex: number, throughIndex: number, maxBytes: number): Promise<Entry[]> {
    return this.#reader.read(this.#known(group), fromIndex, throughIndex, maxBytes);
  }

  /** Known for every index in [firstIndex − 1, lastIndex], and 0 for index 0 of a log that was never cut. */
  term(group: GroupNumber, index: number): number | undefined {
    return (this.#groups.get(group) ?? new GroupLog(group, NOT_TRUNCATED)).term(index);
  }

  /**
   * Cuts the entries below `belowIndex`, which may be lastIndex + 1 at most. The cut is durable on return. Segments
   * that no group needs are unlinked. After DISK_FULL nothing is broken, and a later cut finishes the work.
   */
  async truncatePrefix(group: GroupNumber, belowIndex: number): Promise<void> {
    await this.#truncator.truncatePrefix(this.#known(group).group, belowIndex);
  }

  /**
   * Replaces the group's log by an empty one that begins at `firstIndex`. The entry before had `termBefore`. The group
   * may be new. Its hard state and `damaged` stay.
   * The reset is durable on return. After a crash, either the old log is there or the new one. After an error the old
   * log is there. Nothing may be appended to the group meanwhile.
   */
  async reset(group: GroupNumber, firstIndex: number, termBefore: number): Promise<void> {
    assert(firstIndex >= 1 && termBefore >= 0, `${groupName(group)} reset to ${firstIndex} after term ${termBefore}`);
    this.#committer.checkOpen();
    await this.#truncator.reset(group, { firstIndex, termBefore });
  }

  /**
   * The node has nothing of the group from now on, except its term and vote. The group may be new. A replica that begins
   * here later may lack what an earlier one acknowledged, so the group counts as `damaged` until it has caught up.
   * Otherwise like `reset`.
   */
  async forget(group: GroupNumber): Promise<void> {
    this.#committer.checkOpen();
    await this.#truncator.forget(group);
  }

  /** The group has caught up with what it had lost, and is no longer `damaged`. Durable on return. */
  async trust(group: GroupNumber): Promise<void> {
    this.#committer.checkOpen();
    await this.#truncator.mark(this.#known(group).group, false);
  }

  /**
   * The group lacks entries that it had acknowledged, because its disk was set back. It counts as `damaged` until `trust`.
   * Durable on return.
   */
  async distrust(group: GroupNumber): Promise<void> {
    this.#committer.checkOpen();
    await this.#truncator.mark(this.#known(group).group, true);
  }

  #known(group: GroupNumber): GroupLog {
    const log = this.#groups.get(group);
    assert(log !== undefined, `the log has nothing of ${groupName(group)}`);
    return log;
  }

  /** Reads everything again that is durable. Returns the damage that the next start would find too. */
  findDamage(check: SegmentCheck): Promise<RingtideError | undefined> {
    return findDamage(this.#segments, this.#recovered.gaps, () => this.#committer.durable, check);
  }

  /** Bytes of all segments. */
  sizeBytes(): number {
    return this.#segments.last.end - this.#segments.first.base;
  }

  /** The bytes of the records of the group's entries from `index` on. */
  groupBytesSince(group: GroupNumber, index: number): number {
    return this.#groups.get(group)?.bytesSince(index) ?? 0;
  }

  /**
   * The bytes of the whole log, of all groups, from the group's entry `index` to the end. If that entry is cut, counts
   * from the group's first entry. A restart reads these bytes again for this group, and they cannot be unlinked before
   * the group's log is cut. 0 when the group has no such entry.
   */
  bytesFrom(group: GroupNumber, index: number): number {
    const log = this.#groups.get(group);
    if (log === undefined || index > log.lastIndex) return 0;
    return this.#segments.last.end - log.position(Math.max(index, log.firstIndex));
  }

  /** True while appends wait because the disk is full. They continue when there is room. */
  get isDiskFull(): boolean {
    return this.#committer.isDiskFull;
  }

  /**
   * Called before a close. Appends that wait for room on a full disk reject with SHUTTING_DOWN, and so do those that
   * find none later.
   */
  endWaitForRoom(): void {
    this.#committer.endWaitForRoom();
  }

  /** The age of the oldest append that is not durable yet; 0 when there is none. */
  oldestPendingSyncMs(): number {
    return this.#committer.oldestPendingMs();
  }

  /**
   * Commits what was appended, then closes the files. From now on appends reject. Appends that wait for room on a full
   * disk reject with SHUTTING_DOWN. A second call waits for the first.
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
