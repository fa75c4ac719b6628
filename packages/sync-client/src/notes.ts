import { utf8Bytes } from "@ringtide/common";
import type { AheadNote, ChangeFeedPosition, CopyNote, CopyNotices, CopyRefusal } from "@ringtide/proto";
import type { NoticeKind } from "./report.ts";
import type { SenderSettings } from "./settings.ts";
import type { Place } from "./sync-log.ts";

/** In UTF-16 code units. A note holds at most 64 KiB, and a unit takes up to 3 bytes. */
const MAX_REFUSAL_UNITS = 20 * 1024;
/** The limit when the note also lists waiting devices. */
const FEW_REFUSAL_UNITS = 8 * 1024;
/** The JSON overhead per rejected series. */
const FRAME_UNITS = 25;
const MAX_REASON_UNITS = 200;
/** A longer `sync_storage_groups` is not noted, so the node assumes that all paths are synced. */
const MAX_PATHS_BYTES = 1024;

/** The note that is stored with a group's feed: progress and rejected series, shared by the clients of all nodes. */
export class GroupNote {
  readonly #before: CopyNote;
  /** Keyed by path, oldest first. */
  readonly #refused: Map<string, CopyRefusal>;
  /** The paths that were in the stored note and have not been rejected again since. */
  readonly #earlier: Set<string>;
  #moreRefused: number;
  readonly #ahead: AheadNote | undefined;
  readonly #notices: Partial<Record<NoticeKind, CopyNotices>>;

  /**
   * `text` is the stored note. An unreadable note counts as empty, which only causes more to be resent. `ahead`
   * replaces the stored field of that name.
   */
  constructor(text: string, ahead?: AheadNote) {
    this.#before = read(text);
    this.#ahead = ahead ?? this.#before.ahead;
    this.#refused = new Map(this.#before.refused?.map((refusal) => [refusal.path, refusal]));
    this.#earlier = new Set(this.#refused.keys());
    this.#moreRefused = this.#before.moreRefused ?? 0;
    const { conflicts, heldBack } = this.#before;
    this.#notices = { ...(conflicts && { conflicts }), ...(heldBack && { heldBack }) };
  }

  /** Returns the recorded progress of the range that ends at `end`. */
  placeIn(end: ChangeFeedPosition): Place | undefined {
    const { end: noted, place, cut } = this.#before;
    if (noted?.index !== end.index || noted.name !== end.name) return undefined;
    return { end, ...(cut !== undefined && { cut }), place };
  }

  /** Removes the rejections of series whose rows have since arrived. Returns whether it removed any. */
  forgive(isOver: (path: string) => boolean): boolean {
    const over = Array.from(this.#refused.keys()).filter(isOver);
    for (const path of over) {
      this.#refused.delete(path);
      this.#earlier.delete(path);
    }
    return over.length > 0;
  }

  get hasEarlierRefusals(): boolean {
    return this.#earlier.size > 0;
  }

  /** Removes the earlier rejections that a newer note no longer lists, because `--resend` has delivered their rows. */
  forgiveAsIn(text: string): void {
    const left = new Set(read(text).refused?.map(({ path }) => path));
    this.forgive((path) => this.#earlier.has(path) && !left.has(path));
  }

  refuse({ path, reason }: CopyRefusal): void {
    this.#earlier.delete(path);
    this.#refused.delete(path);
    this.#refused.set(path, { path, reason: reason.slice(0, MAX_REASON_UNITS) });
    let units = this.#refused.values().reduce((sum, refusal) => sum + sizeOf(refusal), 0);
    for (const [oldest, refusal] of this.#refused) {
      if (units <= (this.#ahead === undefined ? MAX_REFUSAL_UNITS : FEW_REFUSAL_UNITS)) break;
      units -= sizeOf(refusal);
      this.#refused.delete(oldest);
      this.#moreRefused++;
    }
  }

  notice(kind: NoticeKind, count: number, { path, reason }: CopyRefusal): void {
    const latest = { path: path.slice(0, MAX_REASON_UNITS), reason: reason.slice(0, MAX_REASON_UNITS) };
    this.#notices[kind] = { count: (this.#notices[kind]?.count ?? 0) + count, latest };
  }

  /** Adds the rejections of another note. Returns whether any were new. */
  refuseAllOf(text: string): boolean {
    const news = (read(text).refused ?? []).filter(({ path }) => !this.#refused.has(path));
    for (const refusal of news) this.refuse(refusal);
    return news.length > 0;
  }

  /** Serializes the note with the position that the range has reached, by default the stored one. */
  textAt(at: Partial<Place> | undefined = this.#before): string {
    const refused = Array.from(this.#refused.values());
    const { pathsNeedingSpans } = this.#before;
    const note: CopyNote = {
      ...(at?.place !== undefined && { end: at.end, cut: at.cut, place: at.place }),
      ...(refused.length > 0 && { refused, moreRefused: this.#moreRefused }),
      ...(this.#ahead !== undefined && { ahead: this.#ahead }),
      ...this.#notices,
      ...(pathsNeedingSpans !== undefined && { pathsNeedingSpans }),
    };
    return JSON.stringify(note);
  }
}

/**
 * Returns the note with the paths for which the node must refuse a deletion whose spans it cannot list, or undefined if
 * it has them already.
 */
export function withPathsNeedingSpans(text: string, settings: SenderSettings): string | undefined {
  const note = read(text);
  const pathsNeedingSpans = pathsNeedingSpansOf(settings);
  if (JSON.stringify(pathsNeedingSpans) === JSON.stringify(note.pathsNeedingSpans)) return undefined;
  return JSON.stringify({ ...note, pathsNeedingSpans });
}

function pathsNeedingSpansOf({ sendsDeletions, storageGroups }: SenderSettings): CopyNote["pathsNeedingSpans"] {
  if (sendsDeletions !== true) return [];
  if (storageGroups.length === 0 || utf8Bytes(JSON.stringify(storageGroups)).length > MAX_PATHS_BYTES) return undefined;
  return storageGroups;
}

export function aheadIn(text: string): AheadNote | undefined {
  return read(text).ahead;
}

function read(text: string): CopyNote {
  try {
    return (JSON.parse(text === "" ? "{}" : text) ?? {}) as CopyNote;
  } catch {
    return {};
  }
}

function sizeOf({ path, reason }: CopyRefusal): number {
  return FRAME_UNITS + path.length + reason.length;
}
