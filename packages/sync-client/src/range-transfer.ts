import type { OwnNode } from "@ringtide/client/internal";
import { hasCode, pathAtSource, type RingtideError, sleep } from "@ringtide/common";
import {
  aheadNumber,
  type ImportItem,
  type RangePlace,
  RangeReader,
  type Selection,
  WHOLE_DEVICE,
} from "@ringtide/engine";
import type {
  ChangeFeed,
  ChangeFeedPosition,
  CopyNext,
  CopyRefusal,
  CopySource,
  SyncAnswer,
  SyncRange,
  SyncSplit,
} from "@ringtide/proto";
import { SYNC_PROTOCOL } from "@ringtide/proto";
import type { Attempts } from "./attempts.ts";
import { itemToSend } from "./change-rules.ts";
import { type Chunk, chunksOf } from "./chunks.ts";
import type { Delivery } from "./delivery.ts";
import { GroupNote } from "./notes.ts";
import { Paths } from "./paths.ts";
import type { SenderPorts } from "./ports.ts";
import type { NoticeKind, Tally } from "./report.ts";
import type { SenderSettings } from "./settings.ts";
import type { Place, SyncLog } from "./sync-log.ts";

/** Interrupts a range between two chunks of rows, when nothing is in flight. */
export interface Interruption {
  readonly isDue: () => boolean;
  /** Returns false if the rest of the range must wait for a later call. */
  readonly run: () => Promise<boolean>;
}

/** The dependencies that all ranges of a round share. */
export interface TransferParts {
  readonly ports: SenderPorts;
  readonly settings: SenderSettings;
  readonly node: OwnNode;
  readonly source: CopySource;
  readonly feed: ChangeFeed;
  readonly log: SyncLog;
  readonly attempts: Attempts;
  readonly delivery: Delivery;
  readonly tally: Tally;
  /** The ids under which the target records its progress. They default to the actual feed and group. */
  readonly sentAs?: Pick<SyncRange, "feed" | "group">;
  /** Restricts what is sent. By default, the entire range is sent. */
  readonly selection?: Selection;
  /** Returns the log index up to which the target already has a device's changes. Defaults to 0. */
  readonly sentUpTo?: (device: string) => number;
  readonly interruption?: Interruption;
  readonly onProgress: (doneBytes: number, totalBytes: number) => void;
}

/** How often the client renews its claim on the group at the local node. */
const TELL_EVERY_MS = 10_000;
/** Only every sixth renewal also stores the progress, because storing it makes the group flush a file. */
const TELLS_A_NOTE = 6;

const NOTICE_TEXTS: Readonly<Record<NoticeKind, string>> = {
  conflicts: "property conflict: the source and target have different values",
  heldBack: "deletion held back: it is limited to the rows that were visible on the source",
};
/** A round logs at most this many series per notice type, and only counts the rest. */
const MAX_LOGGED = 100;

/** Sends one change range of a group, resuming from its recorded position. */
export class RangeTransfer {
  readonly #parts: TransferParts;
  readonly #group: number;
  readonly #end: ChangeFeedPosition;
  readonly #done: ChangeFeedPosition | undefined;
  readonly #note: GroupNote;
  readonly #paths: Paths;
  #hasNewRefusals = false;
  /** A linked file that could not be read in the last attempt. */
  #damaged: string | undefined;
  #epoch: number;
  #splits: CopyNext["splits"];
  /** The group split after its files were linked. They contain rows that other groups now own, and may have updated. */
  #hasSplit = false;
  /**
   * The hard links must be created again. The node removes them when disk space is low and the group has replaced their
   * files, whose space is freed only when no reader has them open.
   */
  #hasLostLinks = false;
  /** Other ranges were sent during an interruption, and may have reused the directory of the hard links. */
  #wasPassed = false;
  /** Another node's sync client has taken over or finished the range. */
  #hasMovedOn = false;
  #isInterrupted = false;
  /** The rest of the range waits for a later call. */
  #isCutShort = false;

  constructor(parts: TransferParts, group: number, end: ChangeFeedPosition, { done, note, epoch, splits }: CopyNext) {
    this.#parts = parts;
    this.#group = group;
    this.#end = end;
    this.#done = done;
    this.#epoch = epoch;
    this.#splits = splits;
    this.#note = new GroupNote(note);
    this.#paths = new Paths(parts.settings, (refusal) => this.#refuse(refusal));
  }

  /** Returns false if another client took over the range, or an interruption postponed the rest of it. */
  async run(): Promise<boolean> {
    const { attempts, delivery, log, tally } = this.#parts;
    const ending = new AbortController();
    const kept = this.#keep(ending.signal);
    let isWhole = false;
    try {
      while (await attempts.run(() => this.#trySending()));
      isWhole = !this.#isCutShort;
    } finally {
      ending.abort();
      await kept;
      if (!isWhole) await this.#keepRefusals();
    }
    if (this.#hasMovedOn) {
      delivery.close();
      return false;
    }
    if (this.#isCutShort) return false;
    attempts.succeeded();
    tally.ranges++;
    log.note(this.#group, { end: this.#end, isWhole: true });
    await log.save({ isDue: true });
    await this.#unlink();
    if (this.#hasNewRefusals) await attempts.run(() => this.#tellNode());
    return true;
  }

  async #trySending(): Promise<boolean> {
    try {
      return await this.#send();
    } catch (error) {
      this.#parts.delivery.close();
      this.#damaged ??= damagedFile(error);
      throw error;
    }
  }

  /** Returns true if the range must be linked again to send the rest. */
  async #send(): Promise<boolean> {
    const { ports, settings, node, source, feed, delivery, log, selection, onProgress } = this.#parts;
    const request = { feed: feed.id, group: this.#group, end: this.#end, centre: settings.targetName };
    this.#hasSplit = false;
    this.#hasLostLinks = false;
    this.#wasPassed = false;
    const damaged = this.#damaged === undefined ? {} : { damaged: this.#damaged };
    const { directory } = await node.link({ ...request, ...damaged });
    this.#damaged = undefined;
    const { disk, clock, compression } = ports;
    const { slotStrategy, encoderVersion } = source;
    const reader = await RangeReader.open({
      ...{ disk, clock, directory, slotStrategy, encoderVersion },
      group: this.#group,
    });
    // Skipping the rows that were sent ahead changes the block boundaries, so it needs a different `cut`.
    const cut = this.#parts.sentUpTo === undefined ? reader.cut : reader.cut + 1;
    const { targetPath } = settings;
    const { sentAs = { feed: feed.id, group: this.#group }, sentUpTo = () => 0 } = this.#parts;
    if (reader.epoch > this.#epoch) {
      // The group split after the node returned this range.
      await this.#tellNode(false);
      if (this.#hasMovedOn) return false;
      this.#hasSplit = this.#epoch !== reader.epoch;
    }
    const splits = this.#splitsAs(sentAs.group, reader.epoch);
    const range = { ...sentAs, done: this.#done, end: this.#end, cut, targetPath, splits, protocol: SYNC_PROTOCOL.max };
    const begin = () => delivery.begin(range, (chunk, answer) => this.#delivered(chunk, cut, answer));
    await begin();
    const takes = (device: string) => this.#paths.takes(device) && (selection?.takes(device) ?? true);
    const items = reader.items({ after: this.#after(cut), takes, sentUpTo });
    const { chunkBytes = Number.POSITIVE_INFINITY } = settings;
    const wantedBytes = () => Math.min(delivery.chunkBytes, chunkBytes);
    const leaveOut = (item: ImportItem) => this.#leaveOut(item);
    const chunkOptions = { compression, wantedBytes, maxBytes: delivery.maxChunkBytes, leaveOut };
    for await (const chunk of chunksOf(this.#toSend(items), chunkOptions)) {
      await delivery.send(chunk);
      onProgress(reader.doneBytes, reader.totalBytes);
      await log.save();
      if (chunk.hasRows) await this.#letOthersPass(begin);
      // Relink only between devices, because a partly sent device would restart from its first row.
      const isBetween = !chunk.hasRows || chunk.place.minor === WHOLE_DEVICE;
      this.#hasLostLinks = isBetween && (this.#wasPassed || (await disk.stat(directory)) === undefined);
      if (this.#hasMovedOn || this.#hasSplit || this.#hasLostLinks || this.#isCutShort) break;
    }
    await delivery.settled();
    // The hard links may be gone because the group moved to other nodes.
    if (this.#hasLostLinks) await this.#tellNode(false);
    return !this.#hasMovedOn && (this.#hasSplit || (this.#hasLostLinks && !this.#isCutShort));
  }

  /** Returns the splits that the target must know before it accepts data that was read at `epoch`. */
  #splitsAs(group: number, epoch: number): readonly SyncSplit[] {
    const known = this.#splits.filter((split) => split.group !== this.#group || split.epoch <= epoch);
    return [{ group, epoch, parts: [] }, ...known.flatMap(bothNumbers)];
  }

  async #letOthersPass(begin: () => Promise<void>): Promise<void> {
    const { delivery, interruption } = this.#parts;
    if (interruption?.isDue() !== true) return;
    await delivery.settled();
    if (this.#hasMovedOn || this.#hasSplit) return;
    this.#isInterrupted = true;
    this.#wasPassed = true;
    try {
      this.#isCutShort = !(await interruption.run());
    } finally {
      this.#isInterrupted = false;
    }
    if (!this.#hasMovedOn && !this.#hasSplit && !this.#isCutShort) await begin();
  }

  async *#toSend(items: AsyncIterable<ImportItem>): AsyncGenerator<ImportItem> {
    const { selection, settings, feed } = this.#parts;
    const rules = { sendsDeletions: settings.sendsDeletions, isAhead: feed.settings.kind === "ahead" };
    for await (const item of items) {
      const part = selection === undefined ? item : selection.partOf(item);
      const ruled = part && itemToSend(part, rules);
      const there = ruled && this.#paths.there(ruled);
      if (there !== undefined) yield there;
    }
  }

  /** Returns the range's progress from the local `sync.log`, or else from the feed's note. */
  #place(): Place | undefined {
    const own = this.#parts.log.of(this.#group);
    const isOfRange = own?.end.index === this.#end.index && own.end.name === this.#end.name;
    return isOfRange ? own : this.#note.placeIn(this.#end);
  }

  /** Returns the position to resume after. A partly sent device restarts if its block boundaries have changed. */
  #after(cut: number): RangePlace | undefined {
    const { place, cut: noted } = this.#place() ?? {};
    if (place === undefined || noted === cut || place.minor === WHOLE_DEVICE) return place;
    return { major: place.major, minor: 0 };
  }

  #delivered({ place, hasRows }: Chunk, cut: number, answer: SyncAnswer): void {
    const { affected, expired, refused } = answer;
    const { log, tally, settings } = this.#parts;
    tally.chunks++;
    if (hasRows) tally.rows += affected;
    tally.expired += expired;
    log.note(this.#group, { end: this.#end, cut, place });
    const here = ({ path, reason }: CopyRefusal) => ({ path: pathAtSource(path, settings.targetPath), reason });
    for (const refusal of refused) this.#refuse(here(refusal));
    for (const kind of ["conflicts", "heldBack"] as const)
      if (answer[kind] !== null) this.#notice(kind, answer[kind].count, answer[kind].series.map(here));
  }

  /** `named` lists some or all of the `count` series. */
  #notice(kind: NoticeKind, count: number, named: readonly CopyRefusal[]): void {
    const { tally, ports } = this.#parts;
    for (const series of named.slice(0, Math.max(0, MAX_LOGGED - tally[kind])))
      ports.logger.warn(NOTICE_TEXTS[kind], { ...series });
    tally[kind] += count;
    if (named[0] !== undefined) this.#note.notice(kind, count, named[0]);
    this.#hasNewRefusals = true;
  }

  #leaveOut({ device, measurements }: ImportItem): void {
    const { delivery, settings } = this.#parts;
    const reason = `a value exceeds the target's limit of ${delivery.maxChunkBytes} bytes (raft_log_buffer_size)`;
    for (const name of measurements)
      this.#refuse({ path: pathAtSource(`${device}.${name}`, settings.targetPath), reason });
  }

  #refuse(refusal: CopyRefusal): void {
    const { tally, ports } = this.#parts;
    this.#note.refuse(refusal);
    this.#hasNewRefusals = true;
    if (tally.refuse(refusal)) ports.logger.warn("series rejected by the target, in whole or in part", { ...refusal });
  }

  /** Stores the rejections of an unfinished range. It resumes after them, so they would not be reported again. */
  async #keepRefusals(): Promise<void> {
    if (!this.#hasNewRefusals) return;
    try {
      // Check first that the range is still current, so as not to overwrite the note of a later one.
      await this.#tellNode(false);
      if (!this.#hasMovedOn) await this.#tellNode();
    } catch (error) {
      this.#parts.ports.logger.warn("failed to report rejected series to the local node", { reason: String(error) });
    }
  }

  /** Removes the hard links, which frees the disk space of files that the group has replaced. */
  async #unlink(): Promise<void> {
    const { node, ports, settings } = this.#parts;
    await node.unlink(this.#group, settings.targetName).catch((error: RingtideError) => {
      ports.logger.debug("failed to remove the hard links of a range; the node removes them later", {
        reason: error.message,
      });
    });
  }

  /** Periodically renews this client's claim on the group. */
  async #keep(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#parts.ports;
    for (let told = 1; ; told++) {
      try {
        await sleep(clock, TELL_EVERY_MS, signal);
      } catch {
        return;
      }
      await this.#tellNode(told % TELLS_A_NOTE === 0).catch((error: RingtideError) => {
        logger.debug("failed to report progress to the local node", { reason: error.message });
      });
    }
  }

  async #tellNode(howFar = true): Promise<void> {
    const { node, feed, settings } = this.#parts;
    if (howFar && this.#note.hasEarlierRefusals) {
      const now = await node.next({ feed: feed.id, group: this.#group, everyMs: 0 });
      if (now.state !== "elsewhere") this.#note.forgiveAsIn(now.note);
    }
    const note = howFar ? { note: this.#note.textAt(this.#place()) } : {};
    const request = { feed: feed.id, group: this.#group, everyMs: settings.periodMs, ...note };
    const { state, end, epoch, splits } = await node.next(request);
    if (state !== "range" || end?.index !== this.#end.index || end.name !== this.#end.name) this.#hasMovedOn = true;
    if (epoch !== this.#epoch) this.#hasSplit = true;
    this.#epoch = epoch;
    this.#splits = splits;
    // Drop the chunks that wait for a reconnect, because they could overwrite newer rows.
    if ((this.#hasMovedOn || this.#hasSplit) && !this.#isInterrupted) this.#parts.delivery.close();
  }
}

/** A split applies to both ids of a group, main and ahead: it makes both stale, and the parts continue from both. */
function bothNumbers({ group, epoch, parts }: SyncSplit): readonly SyncSplit[] {
  return [
    { group, epoch, parts },
    { group: aheadNumber(group), epoch, parts: parts.map(aheadNumber) },
  ];
}

function damagedFile(error: unknown): string | undefined {
  if (!hasCode(error, "DISK_CORRUPT")) return undefined;
  const { path } = error.details;
  return typeof path === "string" ? path.slice(path.lastIndexOf("/") + 1) : undefined;
}
