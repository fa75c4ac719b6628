import type { GroupNumber } from "@ringtide/common";
import type { HardState } from "@ringtide/raft";
import { GroupLog, laterHardState, NOT_TRUNCATED } from "./group-log.ts";
import { coversRange, holdsPosition, withRange } from "./position-range.ts";
import { isKnown, type RecordFields, RecordKind, readFields, unknownFormat } from "./record.ts";
import type { Segment } from "./segment.ts";
import type { Truncations } from "./truncation-file.ts";

/** The most ignored ranges that `cuts` keeps for a group. Beyond that, the group's whole log is given up. */
const MAX_IGNORED = 16;

/** A group during the replay. */
interface Replayed {
  readonly log: GroupLog;
  /** Entries of the group may have been acknowledged. */
  readonly mayCount: boolean;
  /**
   * Records of the group may be missing from this position on. Its log is frozen as it was there. Undefined: nothing is
   * missing.
   */
  lostFrom: number | undefined;
  /** The term of the entry before the first, if its record was found. */
  termBefore: number | undefined;
}

/** Rebuilds the state of all groups from the records of the log, in order. */
export class Replay {
  readonly groups = new Map<GroupNumber, GroupLog>();
  readonly #replayed = new Map<GroupNumber, Replayed>();
  readonly #truncations: Truncations;
  /** The start of the first lost stretch. A group that appears after it may have begun in it. */
  #firstGap: number | undefined;
  #durableUpTo = 0;
  #entries = 0;

  /** `known`: further groups that may have records in the log. */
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

  /** The records of [from, to) are lost. Groups that ignore all of that range are not concerned. */
  gap(from: number, to: number): void {
    this.#firstGap ??= from;
    for (const each of this.#replayed.values()) if (!coversRange(each.log.ignored, from, to)) each.lostFrom ??= from;
  }

  /** Takes the record at `offset` of the segment. Returns false when the record cannot belong there. */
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
      // An entry replaces everything from its index on. So an entry at or below the first index, with the entries after
      // it, determines everything that the group has.
      if (index > log.firstIndex) return;
      each.lostFrom = undefined;
      log.truncate(log.firstIndex);
    }
    if (index < log.firstIndex) {
      // This entry was cut later. The entries that it replaced are gone nevertheless.
      log.truncate(log.firstIndex);
      each.termBefore = index === log.firstIndex - 1 ? term : undefined;
    } else if (index > log.lastIndex + 1) each.lostFrom = position;
    else log.put(index, term, position, length);
  }

  /**
   * Ends the replay. The log continues at position `end`. Returns the groups that lost entries, and marks them as
   * damaged. They keep what they had where their records began to be missing. Their records from there up to `end` will
   * not count at the next start either.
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
 * True when the frozen entries continue the entry before the group's first index. That entry may have been replaced
 * between the frozen entries and a later cut. Then the frozen entries belong to another history.
 */
function continuesLogStart({ log, termBefore }: Replayed): boolean {
  const start = log.logStart;
  return (
    log.lastIndex < log.firstIndex || start.firstIndex === NOT_TRUNCATED.firstIndex || start.termBefore === termBefore
  );
}
