import { type GroupNumber, hasCode, RingtideError, utf8Bytes } from "@ringtide/common";
import { aheadNumber, RangeReader } from "@ringtide/engine";
import type { AheadNote, ChangeFeed, ChangeFeedPosition, CopyNext } from "@ringtide/proto";
import { chooseWaiting, type Waiting } from "./ahead-choice.ts";
import { aheadIn, GroupNote } from "./notes.ts";
import { isSent } from "./paths.ts";
import { RangeTransfer, type TransferParts } from "./range-transfer.ts";
import { SyncLog } from "./sync-log.ts";

/** The list of waiting devices shares the feed's note with the rejected series. */
const MAX_WAITING_BYTES = 32 * 1024;

/** How long the parts of a split group can use its ahead feed. After that, they send some rows twice. */
const LONGEST_INHERITED_MS = 24 * 3_600_000;

/** A range of the main feed. */
interface Joined {
  readonly next: CopyNext;
  /** Returns the log index up to which the target has a device's changes. Absent if nothing was sent ahead. */
  readonly sentUpTo?: (device: string) => number;
}

/** An ahead feed and its progress file. */
interface Known {
  readonly feed: ChangeFeed;
  readonly log: SyncLog;
}

/**
 * Sends a group's newest rows over a second feed, the ahead feed, while the main feed is busy with a long range. The
 * ahead feed starts where that range ends. The main feed's next range skips what was sent ahead, and the ahead feed
 * then ends. It can be dropped at any time, because that range then contains everything.
 */
export class Ahead {
  readonly #parts: TransferParts;
  readonly #group: number;

  constructor(parts: TransferParts, group: number) {
    this.#parts = parts;
    this.#group = group;
  }

  /** Sends the changes after the main feed's current range, for the devices that may overtake it. */
  async send(): Promise<void> {
    const { node, feed: usual, settings } = this.#parts;
    const backlog = await node.next({ feed: usual.id, group: this.#group, everyMs: settings.periodMs });
    const { feeds } = await node.greetSurely();
    if (backlog.state !== "range" || backlog.end === undefined || isPaused(feeds, usual)) return;
    const found = await this.#find(feeds, backlog);
    const known = await this.#open(found ?? (await this.#begin(backlog.end)));
    // The first range may be left over from an earlier call, in which case a newer one follows.
    for (let ranges = 0; ranges < 2; ranges++) {
      const next = await this.#next(known, found === undefined ? backlog.end : undefined);
      if (next.state !== "range" || next.end === undefined) return;
      const noted = aheadIn(next.note);
      if (!isSame(noted?.from ?? next.done, backlog.end)) {
        // Without a note, nothing has been sent ahead yet. With one, the main feed is sending the devices that waited.
        if (noted === undefined) await this.#leave(known.feed, backlog);
        return;
      }
      const isChosen = isSame(noted?.end, next.end);
      const chosen = isChosen ? next : await this.#choose(known, backlog.end, next, noted);
      if (chosen === undefined) return;
      if (!(await this.#sendRange(known, chosen)) || !isChosen) return;
    }
  }

  /**
   * Finishes sending ahead, before the main feed sends the range `usual`. Returns undefined if the group has moved to
   * other nodes, so that this node cannot tell what was sent ahead.
   */
  async join(usual: CopyNext, feeds: readonly ChangeFeed[]): Promise<Joined | undefined> {
    const { done, end } = usual;
    const feed = await this.#find(feeds, usual);
    if (feed === undefined || done === undefined) return { next: usual };
    const known = await this.#open(feed);
    for (;;) {
      const next = await this.#next(known);
      const noted = aheadIn(next.note);
      if (isSame(noted?.from ?? next.done, end)) return { next: usual };
      if (next.state === "elsewhere" && next.done === undefined) return undefined;
      if (noted === undefined || !isSame(noted.from, done)) {
        await this.#leave(feed, usual);
        return { next: usual };
      }
      if (next.state === "elsewhere")
        throw new RingtideError("OVERLOADED", "another node's sync client is still sending the newest rows");
      if (!isSame(noted.end, next.end))
        return { next: await this.#withRefusals(usual, next), sentUpTo: sentUpTo(noted, next.done) };
      try {
        await this.#sendRange(known, next);
      } catch (error) {
        // The target no longer knows what was sent ahead, so the main feed must send the entire range.
        if (!hasCode(error, "SOURCE_MISMATCH")) throw error;
        if (this.#isOwn(feed)) await this.#end(feed);
        return { next: usual };
      }
    }
  }

  /** Copies the ahead feed's rejected series to the main feed's note, which reports them from now on. */
  async #withRefusals(usual: CopyNext, ahead: CopyNext): Promise<CopyNext> {
    const { node, feed } = this.#parts;
    const note = new GroupNote(usual.note);
    return note.refuseAllOf(ahead.note) ? node.next({ ...this.#request(feed), note: note.textAt() }) : usual;
  }

  /** Releases the ahead feed once the main feed has caught up. */
  async rest(usual: CopyNext, feeds: readonly ChangeFeed[]): Promise<void> {
    const feed = feeds.find((one) => this.#isOwn(one));
    if (feed !== undefined) await this.#leave(feed, usual);
  }

  /** Finds the group's ahead feed. A part of a split group inherits the one of its parent. */
  async #find(feeds: readonly ChangeFeed[], { splits, done, end }: CopyNext): Promise<ChangeFeed | undefined> {
    const own = feeds.find((one) => this.#isOwn(one));
    if (own !== undefined) return own;
    for (const { group } of splits) {
      const inherited = feeds.find(({ name }) => name.startsWith(this.#prefixOf(group)));
      if (inherited === undefined) continue;
      const from = aheadIn((await this.#look(inherited, this.#group)).note)?.from;
      if (isSame(from, done) || isSame(from, end)) return inherited;
    }
    return undefined;
  }

  #isOwn({ name }: ChangeFeed): boolean {
    return name.startsWith(this.#prefixOf(this.#group));
  }

  #prefixOf(group: GroupNumber): string {
    return `${this.#parts.feed.id}-ahead-${group}-`;
  }

  /** Releases the feed for this group, and ends it unless parts that have since split off still need it. */
  async #leave(feed: ChangeFeed, { splits }: CopyNext): Promise<void> {
    if (!this.#isOwn(feed)) await this.#parts.ports.disk.removeDir(this.#directory);
    else if (!(await this.#isNeeded(feed, this.#group, splits))) await this.#end(feed);
  }

  async #isNeeded(feed: ChangeFeed, group: GroupNumber, splits: CopyNext["splits"]): Promise<boolean> {
    const { feed: usual, ports } = this.#parts;
    if (ports.clock.wallMs() - Date.parse(feed.settings.since ?? "") > LONGEST_INHERITED_MS) return false;
    for (const part of splits.flatMap((split) => (split.group === group ? split.parts : []))) {
      const next = await this.#look(usual, part);
      // The part has moved to other nodes, whose sync client continues with it.
      if (next.state === "elsewhere") return true;
      const from = aheadIn((await this.#look(feed, part)).note)?.from;
      if (from !== undefined && next.state === "range" && (next.done?.index ?? 0) <= from.index) return true;
      if (await this.#isNeeded(feed, part, next.splits)) return true;
    }
    return false;
  }

  #look({ id }: ChangeFeed, group: GroupNumber): Promise<CopyNext> {
    return this.#parts.node.next({ feed: id, group, everyMs: 0 });
  }

  /** The name differs from those of earlier ahead feeds, which a client with stale state may still try to end. */
  #begin(from: ChangeFeedPosition): Promise<ChangeFeed> {
    const { node, feed } = this.#parts;
    return node.begin(`${this.#prefixOf(this.#group)}${from.name}`, { kind: "ahead", of: String(feed.id) });
  }

  async #end({ name }: ChangeFeed): Promise<void> {
    await this.#parts.node.end(name);
    await this.#parts.ports.disk.removeDir(this.#directory);
  }

  /** The name of the directory for the hard links, next to that of the main feed. */
  get #target(): string {
    return `${this.#parts.settings.targetName}.ahead`;
  }

  get #directory(): string {
    return `${this.#parts.settings.dataDirectory}/sync-client/${this.#target}/${this.#group}`;
  }

  async #open(feed: ChangeFeed): Promise<Known> {
    const log = await SyncLog.open(this.#parts.ports, this.#directory);
    log.use(feed.id);
    return { feed, log };
  }

  /** `from` is the position at which a new feed starts. */
  async #next({ feed, log }: Known, from?: ChangeFeedPosition): Promise<CopyNext> {
    const { node } = this.#parts;
    const own = log.of(this.#group);
    const finished = own?.isWhole === true ? own.end : from;
    try {
      return await node.next({ ...this.#request(feed), ...(finished && { finished }) });
    } catch (error) {
      // The feed has advanced past that position.
      if (!hasCode(error, "BORDER_UNKNOWN")) throw error;
      log.note(this.#group, undefined);
      return node.next(this.#request(feed));
    }
  }

  #request(feed: ChangeFeed) {
    return { feed: feed.id, group: this.#group, everyMs: this.#parts.settings.periodMs };
  }

  /** Records the waiting devices before any of the range is sent. Returns undefined if none of it may be sent. */
  async #choose(
    { feed }: Known,
    from: ChangeFeedPosition,
    next: CopyNext,
    noted: AheadNote | undefined,
  ): Promise<CopyNext | undefined> {
    const { node, feed: usual, settings, ports } = this.#parts;
    const { end, done } = next;
    if (end === undefined || done === undefined) return undefined;
    const news = await this.#read(feed, end, this.#target);
    const backlog = await this.#read(usual, from, settings.targetName);
    const takes = (device: string) => isSent(device, settings.storageGroups);
    const waiting = await chooseWaiting({
      ...{ news: news.extents(takes), backlog: backlog.extents(takes), since: done.index },
      before: waitingIn(noted),
    });
    const ahead = waiting && { from, end, waiting: Object.fromEntries(waiting) };
    if (ahead === undefined || utf8Bytes(JSON.stringify(ahead)).length > MAX_WAITING_BYTES) {
      ports.logger.info("the newest rows must wait for the backlog: too many devices have late rows or deletions", {
        group: this.#group,
      });
      return undefined;
    }
    // Another node's sync client may have made the choice in the meantime.
    const now = await node.next(this.#request(feed));
    if (now.state !== "range" || !isSame(now.end, end) || now.note !== next.note) return undefined;
    const told = await node.next({ ...this.#request(feed), note: new GroupNote(next.note, ahead).textAt() });
    return told.state === "range" && isSame(told.end, end) ? told : undefined;
  }

  async #read({ id }: ChangeFeed, end: ChangeFeedPosition, targetName: string): Promise<RangeReader> {
    const { node, source, ports } = this.#parts;
    const { disk, clock } = ports;
    const { directory } = await node.link({ feed: id, group: this.#group, end, centre: targetName });
    const { slotStrategy, encoderVersion } = source;
    return RangeReader.open({ disk, clock, directory, slotStrategy, encoderVersion, group: this.#group });
  }

  /** The target sees this range as belonging to an extra group of the main feed. */
  async #sendRange({ feed, log }: Known, next: CopyNext): Promise<boolean> {
    const { settings, feed: usual, tally } = this.#parts;
    const waiting = waitingIn(aheadIn(next.note));
    const parts: TransferParts = {
      ...this.#parts,
      ...{ feed, log, settings: { ...settings, targetName: this.#target } },
      sentAs: { feed: usual.id, group: aheadNumber(this.#group) },
      selection: { takes: (device) => !waiting.has(device), partOf: (item) => item },
      onProgress: () => undefined,
    };
    if (next.end === undefined) throw new RingtideError("INTERNAL", "a range of the ahead feed has no end position");
    const isWhole = await new RangeTransfer(parts, this.#group, next.end, next).run();
    if (isWhole) tally.rangesAhead++;
    return isWhole;
  }
}

function isPaused(feeds: readonly ChangeFeed[], { id }: ChangeFeed): boolean {
  return feeds.find((feed) => feed.id === id)?.isPaused !== false;
}

function isSame(a: ChangeFeedPosition | undefined, b: ChangeFeedPosition | undefined): boolean {
  return a !== undefined && a.index === b?.index && a.name === b.name;
}

function waitingIn(noted: AheadNote | undefined): Waiting {
  return new Map(Object.entries(noted?.waiting ?? {}));
}

function sentUpTo(noted: AheadNote, done: ChangeFeedPosition | undefined): (device: string) => number {
  const waiting = waitingIn(noted);
  return (device) => waiting.get(device) ?? done?.index ?? 0;
}
