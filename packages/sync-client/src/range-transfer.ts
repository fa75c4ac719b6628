import type { OwnNode } from "@ringtide/client/internal";
import { hasCode, type RingtideError, sleep } from "@ringtide/common";
import {
  aheadNumber,
  type ImportItem,
  type RangePlace,
  RangeReader,
  type Selection,
  WHOLE_DEVICE,
} from "@ringtide/engine";
import type {
  CopyBorder,
  CopyFeed,
  CopyNext,
  CopyRefusal,
  CopySource,
  SyncAnswer,
  SyncRange,
  SyncSplit,
} from "@ringtide/proto";
import { SYNC_PROTOCOL } from "@ringtide/proto";
import type { Attempts } from "./attempts.ts";
import { ChangeRules } from "./change-rules.ts";
import { type Chunk, chunksOf } from "./chunks.ts";
import type { Delivery } from "./delivery.ts";
import { GroupNote } from "./notes.ts";
import { Paths, pathHere } from "./paths.ts";
import type { SenderPorts } from "./ports.ts";
import type { NoticeKind, Tally } from "./report.ts";
import type { SenderSettings } from "./settings.ts";
import type { Place, SyncLog } from "./sync-log.ts";

/** Interrupts a range between two chunks with rows. Nothing is under way then. */
export interface Interruption {
  readonly isDue: () => boolean;
  /** Returns false when the rest of the range has to wait for another call. */
  readonly run: () => Promise<boolean>;
}

/** What the ranges of a round share. */
export interface TransferParts {
  readonly ports: SenderPorts;
  readonly settings: SenderSettings;
  readonly node: OwnNode;
  readonly source: CopySource;
  readonly feed: CopyFeed;
  readonly log: SyncLog;
  readonly attempts: Attempts;
  readonly delivery: Delivery;
  readonly tally: Tally;
  /** Under these numbers the centre notes what it has. Default: those of the feed and the group. */
  readonly sentAs?: Pick<SyncRange, "feed" | "group">;
  /** Left out: all of each range is sent. */
  readonly selection?: Selection;
  /** The centre has everything of a device up to this log index. Default: nothing of the range. */
  readonly sentUpTo?: (device: string) => number;
  readonly interruption?: Interruption;
  readonly onProgress: (doneBytes: number, totalBytes: number) => void;
}

/** How often the node is told that the range is being sent. */
const TELL_EVERY_MS = 10_000;
/** Each time, it is also told how far that has come. To note this, the group closes a file. */
const TELLS_A_NOTE = 6;

const NOTICE_TEXTS: Readonly<Record<NoticeKind, string>> = {
  conflicts: "edge and centre have set a property differently",
  heldBack: "a deletion is limited to the rows that were visible at this edge",
};
/** A round logs this many series of each kind, and counts the others. */
const MAX_LOGGED = 100;

/** Sends one range of a group, from where it has come. */
export class RangeTransfer {
  readonly #parts: TransferParts;
  readonly #group: number;
  readonly #end: CopyBorder;
  readonly #done: CopyBorder | undefined;
  readonly #note: GroupNote;
  readonly #paths: Paths;
  #hasNewRefusals = false;
  /** A file of the last links that could not be read. */
  #damaged: string | undefined;
  #epoch: number;
  #splits: CopyNext["splits"];
  /** The group has split since the links were made: they have rows that other groups send now, and may have sent newer. */
  #hasSplit = false;
  /**
   * The node has removed the links, because room is short and the group has replaced their files. These take room as long as
   * somebody reads them.
   */
  #hasLostLinks = false;
  /** What has passed this range had links in the same place. */
  #wasPassed = false;
  /** A sender beside another node has sent the range meanwhile. */
  #hasMovedOn = false;
  #isInterrupted = false;
  /** The rest of the range waits for another call. */
  #isCutShort = false;

  constructor(parts: TransferParts, group: number, end: CopyBorder, { done, note, epoch, splits }: CopyNext) {
    this.#parts = parts;
    this.#group = group;
    this.#end = end;
    this.#done = done;
    this.#epoch = epoch;
    this.#splits = splits;
    this.#note = new GroupNote(note);
    this.#paths = new Paths(parts.settings, (refusal) => this.#refuse(refusal));
  }

  /** Returns false when the range is not this sender's any more, or was interrupted for good. */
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

  /** Returns true when the range has to be linked again for the rest. */
  async #send(): Promise<boolean> {
    const { ports, settings, node, source, feed, delivery, log, selection, onProgress } = this.#parts;
    const request = { feed: feed.id, group: this.#group, end: this.#end, centre: settings.centre };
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
    // What went ahead is left out, so devices are divided otherwise.
    const cut = this.#parts.sentUpTo === undefined ? reader.cut : reader.cut + 1;
    const { targetPath } = settings;
    const { sentAs = { feed: feed.id, group: this.#group }, sentUpTo = () => 0 } = this.#parts;
    if (reader.epoch > this.#epoch) {
      // The group has split since the node was asked.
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
    for await (const chunk of chunksOf(this.#toSend(items, reader), chunkOptions)) {
      await delivery.send(chunk);
      onProgress(reader.doneBytes, reader.totalBytes);
      await log.save();
      if (chunk.hasRows) await this.#letOthersPass(begin);
      // A device that was half taken would begin anew.
      const isBetween = !chunk.hasRows || chunk.place.minor === WHOLE_DEVICE;
      this.#hasLostLinks = isBetween && (this.#wasPassed || (await disk.stat(directory)) === undefined);
      if (this.#hasMovedOn || this.#hasSplit || this.#hasLostLinks || this.#isCutShort) break;
    }
    await delivery.settled();
    // The group may have moved away, and its links with it.
    if (this.#hasLostLinks) await this.#tellNode(false);
    return !this.#hasMovedOn && (this.#hasSplit || (this.#hasLostLinks && !this.#isCutShort));
  }

  /** What the centre has to know of splits before it takes anything that was read after the one at `epoch`. */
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

  async *#toSend(items: AsyncIterable<ImportItem>, reader: RangeReader): AsyncGenerator<ImportItem> {
    const { selection, settings, delivery, feed } = this.#parts;
    const rules = new ChangeRules({
      ...{ sendsDeletions: settings.sendsDeletions, protocol: delivery.protocol, reader },
      isAhead: feed.settings.kind === "ahead",
      holdBack: (series) => this.#notice("heldBack", series.length, series),
    });
    for await (const item of items) {
      const part = selection === undefined ? item : selection.partOf(item);
      const ruled = part === undefined || part.kind === "rows" ? part : await rules.apply(part);
      const there = ruled && this.#paths.there(ruled);
      if (there !== undefined) yield there;
    }
  }

  /** How far the range has come, by the log of this sender, else by what another one has noted. */
  #place(): Place | undefined {
    const own = this.#parts.log.of(this.#group);
    const isOfRange = own?.end.index === this.#end.index && own.end.name === this.#end.name;
    return isOfRange ? own : this.#note.placeIn(this.#end);
  }

  /** Where to begin. A device that was half sent from other files begins anew. */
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
    const here = ({ path, reason }: CopyRefusal) => ({ path: pathHere(path, settings.targetPath), reason });
    for (const refusal of refused) this.#refuse(here(refusal));
    for (const kind of ["conflicts", "heldBack"] as const)
      if (answer[kind] !== null) this.#notice(kind, answer[kind].count, answer[kind].series.map(here));
  }

  /** `named`: some or all of the `count` series. */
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
    const reason = `a value is larger than the ${delivery.maxChunkBytes} bytes that the centre takes at once (raft_log_buffer_size)`;
    for (const name of measurements) this.#refuse({ path: pathHere(`${device}.${name}`, settings.targetPath), reason });
  }

  #refuse(refusal: CopyRefusal): void {
    const { tally, ports } = this.#parts;
    this.#note.refuse(refusal);
    this.#hasNewRefusals = true;
    if (tally.refuse(refusal)) ports.logger.warn("the centre does not take all of a series", { ...refusal });
  }

  /** The range goes on later, behind what was refused. Nothing would name that again. */
  async #keepRefusals(): Promise<void> {
    if (!this.#hasNewRefusals) return;
    try {
      // The note of a later range must stay as it is.
      await this.#tellNode(false);
      if (!this.#hasMovedOn) await this.#tellNode();
    } catch (error) {
      this.#parts.ports.logger.warn("the node was not told what the centre has refused", { reason: String(error) });
    }
  }

  /** Frees the room of files that the group has replaced. */
  async #unlink(): Promise<void> {
    const { node, ports, settings } = this.#parts;
    await node.unlink(this.#group, settings.centre).catch((error: RingtideError) => {
      ports.logger.debug("the links of a range fall later", { reason: error.message });
    });
  }

  /** Tells the node now and then that this sender has the range. */
  async #keep(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#parts.ports;
    for (let told = 1; ; told++) {
      try {
        await sleep(clock, TELL_EVERY_MS, signal);
      } catch {
        return;
      }
      await this.#tellNode(told % TELLS_A_NOTE === 0).catch((error: RingtideError) => {
        logger.debug("the node was not told how far the range is", { reason: error.message });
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
    // What waits for the link to come back could replace newer rows.
    if ((this.#hasMovedOn || this.#hasSplit) && !this.#isInterrupted) this.#parts.delivery.close();
  }
}

/** The parts of a group make both numbers of it too old, and go on from where both were. */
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
