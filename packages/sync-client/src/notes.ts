import type { AheadNote, CopyBorder, CopyNote, CopyNotices, CopyRefusal } from "@ringtide/proto";
import type { NoticeKind } from "./report.ts";
import type { Place } from "./sync-log.ts";

/** A note may have 64 KiB, and a unit of text takes up to three bytes. */
const MAX_REFUSAL_UNITS = 20 * 1024;
/** Beside a list of devices that wait. */
const FEW_REFUSAL_UNITS = 8 * 1024;
/** Of the JSON around a refusal. */
const FRAME_UNITS = 25;
const MAX_REASON_UNITS = 200;

/** What the sender notes of a group beside its feed, and what senders beside other nodes have noted. */
export class GroupNote {
  readonly #before: CopyNote;
  /** By path, the newest last. */
  readonly #refused: Map<string, CopyRefusal>;
  /** The paths of those that were noted before, and not refused since. */
  readonly #earlier: Set<string>;
  #moreRefused: number;
  readonly #ahead: AheadNote | undefined;
  readonly #notices: Partial<Record<NoticeKind, CopyNotices>>;

  /**
   * `text`: what was noted last. What cannot be read counts as nothing: then more is sent again. `ahead` takes the place of
   * what was noted of it.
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

  /** How far the range has come that ends at `end`. */
  placeIn(end: CopyBorder): Place | undefined {
    const { end: noted, place, cut } = this.#before;
    if (noted?.index !== end.index || noted.name !== end.name) return undefined;
    return { end, ...(cut !== undefined && { cut }), place };
  }

  /** Forgets refusals, because the rows have arrived since. Returns false when there was none of them. */
  forgive(isOver: (path: string) => boolean): boolean {
    const over = Array.from(this.#refused.keys()).filter(isOver);
    for (const path of over) {
      this.#refused.delete(path);
      this.#earlier.delete(path);
    }
    return over.length > 0;
  }

  /** True while it lists refusals that were noted before. */
  get hasEarlierRefusals(): boolean {
    return this.#earlier.size > 0;
  }

  /** Forgets the earlier refusals that a newer note does not have: `--resend` has brought their rows. */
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

  /** Adds what another note has. Returns false when that changes nothing. */
  refuseAllOf(text: string): boolean {
    const news = (read(text).refused ?? []).filter(({ path }) => !this.#refused.has(path));
    for (const refusal of news) this.refuse(refusal);
    return news.length > 0;
  }

  /** The text of the note, with the place that the range has reached. By default, the place stays. */
  textAt(at: Partial<Place> | undefined = this.#before): string {
    const refused = Array.from(this.#refused.values());
    const note: CopyNote = {
      ...(at?.place !== undefined && { end: at.end, cut: at.cut, place: at.place }),
      ...(refused.length > 0 && { refused, moreRefused: this.#moreRefused }),
      ...(this.#ahead !== undefined && { ahead: this.#ahead }),
      ...this.#notices,
    };
    return JSON.stringify(note);
  }
}

/** What a feed that sends ahead has noted of that. */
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
