import type { GroupNumber } from "@ringtide/common";
import type { HardState } from "@ringtide/raft";
import { GroupLog, laterHardState, NOT_TRUNCATED } from "./group-log.ts";
import { coversRange, holdsPosition, withRange } from "./position-range.ts";
import { isKnown, type RecordFields, RecordKind, readFields, unknownFormat } from "./record.ts";
import type { Segment } from "./segment.ts";
import type { Truncations } from "./truncation-file.ts";

/** The maximum number of ignored ranges per group in `cuts`. Beyond that, the group's entire log is discarded. */
const MAX_IGNORED = 16;

/** The state of a group during replay. */
interface Replayed {
  readonly log: GroupLog;
  /** True if entries of the group may have been acknowledged. */
  readonly mayCount: boolean;
  /** The position from which records of the group may be missing, if any. Its log is frozen at that position. */
  lostFrom: number | undefined;
  /** The term of the entry before the first, if its record was found. */
  termBefore: number | undefined;
}

/** Rebuilds the state of all groups from the records of the log, in order. */
export class Replay {
  readonly groups = new Map<GroupNumber, GroupLog>();
  readonly #replayed = new Map<GroupNumber, Replayed>();
  readonly #truncations: Truncations;
  /** The start of the first gap. A group that first appears after it may have begun inside it. */
  #firstGap: number | undefined;
  #durableUpTo = 0;
  #entries = 0;

  /** `known` lists groups that may have records in the log, in addition to those in `truncations`. */
  constructor(truncations: Truncations, known: Iterable<GroupNumber>) {
    this.#truncations = truncations;
    for (const [group, start] of truncations.groups) {
      const { log } = this.#add(new GroupLog(group, start));
      log.damaged = start.damaged;
      log.ignored = start.ignored;
    }
    for (const group of known) this.#group(group);
  }

  /** The log was durable up to this position, according to the last mark. */
  get durableUpTo(): number {
    return this.#durableUpTo;
  }
  get entries(): number {
    return this.#entries;
  }

  /** Registers the loss of the records in [from, to). Groups that ignore that entire range are not affected. */
  gap(from: number, to: number): void {
    this.#firstGap ??= from;
    for (const each of this.#replayed.values()) if (!coversRange(each.log.ignored, from, to)) each.lostFrom ??= from;
  }

  /** Replays the record at `offset` of the segment. Returns false if the record is not valid at that offset. */
  record(segment: Segment, view: DataView, at: number, offset: number, length: number): boolean {
    if (!isKnown(view, at)) throw unknownFormat(view, at, `${segment.path} at byte ${offset}`);
    const fields = readFields(view, at);
    const position = segment.base + offset;
    if (fields.kind === RecordKind.SEGMENT) return offset === 0;
    if (fields.kind === RecordKind.MARK) {
      if (fields.index !== position) return false;
      this.#durableUpTo = fields.term;
    } else if (fields.kind === RecordKind.HARD_STATE) this.#hardState(fields, position);
    else this.#entry(fields, position, length);
    return true;
  }

  #add(log: GroupLog): Replayed {
    const mayCount = !this.#truncations.namesAllGroups || this.#truncations.groups.has(log.group);
    const added: Replayed = { log, mayCount, lostFrom: this.#firstGap, termBefore: undefined };
    this.groups.set(log.group, log);
    this.#replayed.set(log.group, added);
    return added;
  }

  #group(group: GroupNumber): Replayed {
    return this.#replayed.get(group) ?? this.#add(new GroupLog(group, NOT_TRUNCATED));
  }

  #hardState({ group, term, index }: RecordFields, position: number): void {
    const { log } = this.#group(group);
    const found: HardState = { term, vote: index };
    log.hardState = laterHardState(log.hardState, found);
    log.hardStatePosition = position;
  }

  #entry({ group, index, term }: RecordFields, position: number, length: number): void {
    const each = this.#group(group);
    const { log } = each;
    this.#entries++;
    if (holdsPosition(log.ignored, position)) return;
    if (each.lostFrom !== undefined) {
      // An entry replaces everything from its index on. So an entry at or below the first index, together with the
      // entries after it, determines the group's entire log.
      if (index > log.firstIndex) return;
      each.lostFrom = undefined;
      log.truncate(log.firstIndex);
    }
    if (index < log.firstIndex) {
      // This entry was truncated later, but the entries that it replaced must still be dropped.
      log.truncate(log.firstIndex);
      each.termBefore = index === log.firstIndex - 1 ? term : undefined;
    } else if (index > log.lastIndex + 1) each.lostFrom = position;
    else log.put(index, term, position, length);
  }

  /**
   * Ends the replay; the log continues at position `end`. Marks the groups that lost entries as damaged, and returns
   * them. They keep the entries that they had before the loss. Their records from there up to `end` become an ignored
   * range, so that the next start skips them too.
   */
  finish(end: number): readonly GroupNumber[] {
    const damaged: GroupNumber[] = [];
    for (const each of this.#replayed.values()) {
      if (each.lostFrom === undefined) continue;
      const { log } = each;
      const keeps = continuesLogStart(each) && log.ignored.length < MAX_IGNORED;
      if (!keeps) log.truncate(log.firstIndex);
      log.ignored = withRange(log.ignored, { from: keeps ? each.lostFrom : 0, to: end });
      if (!each.mayCount) continue;
      log.damaged = true;
      damaged.push(log.group);
    }
    return damaged.sort((a, b) => a - b);
  }
}

/**
 * True if the frozen entries continue the entry before the group's first index. That entry may have been replaced
 * between the frozen entries and a later truncation, in which case the frozen entries belong to a different history.
 */
function continuesLogStart({ log, termBefore }: Replayed): boolean {
  const start = log.logStart;
  return (
    log.lastIndex < log.firstIndex || start.firstIndex === NOT_TRUNCATED.firstIndex || start.termBefore === termBefore
  );
}
