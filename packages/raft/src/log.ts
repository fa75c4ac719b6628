import { assert, failedAssertion } from "@ringtide/common";
import type { Entry, HardState, InitialLog, LogView, TermRun } from "./types.ts";

/**
 * The term of every entry of a log, kept as the indexes at which the term changes. Terms change rarely, so a few
 * numbers cover the whole log, including the entries that are only on disk.
 */
export class TermRuns {
  readonly #from: number[] = [];
  readonly #term: number[] = [];

  /** Adds the entry at `index`, which follows all others. */
  push(index: number, term: number): void {
    if (this.#term.length > 0 && this.#term[this.#term.length - 1] === term) return;
    this.#from.push(index);
    this.#term.push(term);
  }

  /** The position of the run that holds `index`; −1 when `index` is before the first run. */
  #runOf(index: number): number {
    let low = 0;
    let high = this.#from.length;
    // Nearly all lookups hit the last run.
    if (high > 0 && (this.#from[high - 1] as number) <= index) return high - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#from[middle] as number) <= index) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** The term of an entry that the log has; undefined before the first run. */
  termOf(index: number): number | undefined {
    return this.#term[this.#runOf(index)];
  }

  /** The largest index ≤ `index` whose term is ≤ `term`; undefined when all terms up to `index` are higher. */
  lastIndexWithTermAtMost(index: number, term: number): number | undefined {
    let at = index;
    for (let run = Math.max(0, this.#runOf(index)); run >= 0; run--) {
      if ((this.#term[run] as number) <= term) return at;
      at = (this.#from[run] as number) - 1;
    }
    return undefined;
  }

  /** Forgets the entries from `index` on. */
  truncateFrom(index: number): void {
    while (this.#from.length > 0 && (this.#from[this.#from.length - 1] as number) >= index) {
      this.#from.pop();
      this.#term.pop();
    }
  }

  /** Forgets the entries before `index`. The log must have an entry at `index`. */
  truncatePrefix(index: number): void {
    const run = this.#runOf(index);
    this.#from.splice(0, run);
    this.#term.splice(0, run);
    this.#from[0] = Math.max(this.#from[0] as number, index);
  }

  list(): readonly TermRun[] {
    return this.#from.map((fromIndex, at) => ({ fromIndex, term: this.#term[at] as number }));
  }
}

/** The bytes counted per entry in addition to its payload: its header, in memory and on the wire. */
const ENTRY_OVERHEAD_BYTES = 64;

export function entryBytes(entry: { readonly payload: Uint8Array }): number {
  return entry.payload.length + ENTRY_OVERHEAD_BYTES;
}

export function totalBytes(entries: readonly { readonly payload: Uint8Array }[]): number {
  let sum = 0;
  for (const entry of entries) sum += entryBytes(entry);
  return sum;
}

export interface TrimLimits {
  readonly memoryEntriesMax: number;
  readonly memoryEntriesMin: number;
  readonly memoryBytesMax: number;
}

/**
 * The log of one replica: the terms of all entries that are not truncated, and the newest entries themselves. Entries
 * firstIndex … memoryFirstIndex − 1 are only on disk. Entries memoryFirstIndex … lastIndex are in memory.
 */
export class MemoryLog implements LogView {
  readonly #terms = new TermRuns();
  readonly #entries: Entry[];
  #firstIndex: number;
  #memoryFirstIndex: number;
  #bytes: number;

  constructor(initial: InitialLog) {
    const { firstIndex, lastIndex, entries } = initial;
    assert(firstIndex >= 1 && lastIndex >= firstIndex - 1, `log of ${firstIndex} … ${lastIndex}`);
    this.#firstIndex = firstIndex;
    this.#memoryFirstIndex = lastIndex - entries.length + 1;
    assert(this.#memoryFirstIndex >= firstIndex, "more entries in memory than the log has");
    this.#takeTerms(initial);
    this.#entries = [...entries];
    this.#bytes = totalBytes(entries);
    for (const [at, entry] of entries.entries()) {
      const index = this.#memoryFirstIndex + at;
      const term = this.#terms.termOf(index);
      assert(
        entry.index === index && entry.term === term,
        `entry (${entry.index}, term ${entry.term}) where (${index}, term ${term}) belongs`,
      );
    }
  }

  #takeTerms({ termRuns, firstIndex }: InitialLog): void {
    const [first] = termRuns;
    assert(first?.fromIndex === firstIndex - 1, `term runs begin at ${first?.fromIndex}, not at ${firstIndex - 1}`);
    let last = first;
    for (const run of termRuns) {
      assert(
        run === first || (last.term <= run.term && last.fromIndex < run.fromIndex),
        `term ${run.term} at index ${run.fromIndex} follows term ${last.term} at ${last.fromIndex}`,
      );
      this.#terms.push(run.fromIndex, run.term);
      last = run;
    }
  }

  get firstIndex(): number {
    return this.#firstIndex;
  }
  /** lastIndex + 1 when no entry is in memory. */
  get memoryFirstIndex(): number {
    return this.#memoryFirstIndex;
  }
  get lastIndex(): number {
    return this.#memoryFirstIndex + this.#entries.length - 1;
  }
  get lastTerm(): number {
    return this.#terms.termOf(this.lastIndex) as number;
  }
  /** Bytes of the entries in memory. */
  get bytes(): number {
    return this.#bytes;
  }

  term(index: number): number | undefined {
    if (index < this.#firstIndex - 1 || index > this.lastIndex) return undefined;
    return this.#terms.termOf(index);
  }

  entries(from: number, to: number, maxBytes: number): readonly Entry[] | undefined {
    if (from < this.#memoryFirstIndex) return undefined;
    const begin = from - this.#memoryFirstIndex;
    const limit = Math.min(to - this.#memoryFirstIndex, this.#entries.length);
    let end = begin;
    let bytes = 0;
    while (end < limit) {
      bytes += entryBytes(this.#entries[end] as Entry);
      if (bytes > maxBytes && end > begin) break;
      end++;
    }
    return this.#entries.slice(begin, end);
  }

  /**
   * The largest index ≤ `index` whose term is ≤ `term`. A log that differs at `index` may still match this one there
   * (thesis section 5.3).
   */
  lastIndexWithTermAtMost(index: number, term: number): number | undefined {
    return this.#terms.lastIndexWithTermAtMost(Math.min(index, this.lastIndex), term);
  }

  /** Bytes of the entries [from, to), which must be in memory. */
  bytesOf(from: number, to: number): number {
    if (from < this.#memoryFirstIndex || to > this.lastIndex + 1)
      throw failedAssertion(`entries ${from} … ${to - 1} are not in memory`);
    let sum = 0;
    for (let at = from; at < to; at++) sum += entryBytes(this.#entries[at - this.#memoryFirstIndex] as Entry);
    return sum;
  }

  /** Appends entries[skip …], which must follow the log. Returns their bytes. */
  append(entries: readonly Entry[], skip: number): number {
    let added = 0;
    let term = this.lastTerm;
    for (let at = skip; at < entries.length; at++) {
      const entry = entries[at] as Entry;
      if (entry.index !== this.lastIndex + 1)
        throw failedAssertion(`entry ${entry.index} does not follow ${this.lastIndex}`);
      if (entry.term !== term) {
        assert(entry.term > term, `term ${entry.term} at index ${entry.index} follows term ${term}`);
        term = entry.term;
        this.#terms.push(entry.index, term);
      }
      this.#entries.push(entry);
      added += entryBytes(entry);
    }
    this.#bytes += added;
    return added;
  }

  /**
   * Drops the entries from `index` on, and returns their bytes. They must be in memory. Entries that are only on disk
   * have been applied, and those are never dropped.
   */
  truncateFrom(index: number): number {
    const removed = this.bytesOf(index, this.lastIndex + 1);
    this.#entries.length = index - this.#memoryFirstIndex;
    this.#terms.truncateFrom(index);
    this.#bytes -= removed;
    return removed;
  }

  /** Drops the entries up to `index` from memory. They must be applied. */
  evictThrough(index: number): void {
    const end = Math.max(index + 1, this.#memoryFirstIndex);
    this.#dropHead(end - this.#memoryFirstIndex, this.#bytes - this.bytesOf(this.#memoryFirstIndex, end));
  }

  /**
   * Drops applied entries from memory when they exceed the count or byte limit. It trims to 75% of the byte limit, so
   * that trimming is rare.
   */
  trim(applied: number, limits: TrimLimits): void {
    const tooMany = this.#entries.length > limits.memoryEntriesMax;
    if (!tooMany && this.#bytes <= limits.memoryBytesMax) return;
    const bytesGoal = this.#bytes > limits.memoryBytesMax ? limits.memoryBytesMax * 0.75 : limits.memoryBytesMax;
    const countGoal = tooMany ? limits.memoryEntriesMin : limits.memoryEntriesMax;
    const droppable = Math.min(applied - this.#memoryFirstIndex + 1, this.#entries.length);
    let drop = 0;
    let bytes = this.#bytes;
    while (drop < droppable && (this.#entries.length - drop > countGoal || bytes > bytesGoal)) {
      bytes -= entryBytes(this.#entries[drop] as Entry);
      drop++;
    }
    this.#dropHead(drop, bytes);
  }

  /** Drops the entries before `index` and their terms, because they are being truncated on disk. */
  truncatePrefix(index: number): void {
    if (index <= this.#firstIndex) return;
    assert(index <= this.lastIndex + 1, `log truncated before ${index}, beyond its end ${this.lastIndex}`);
    this.evictThrough(index - 1);
    this.#terms.truncatePrefix(index - 1);
    this.#firstIndex = index;
  }

  #dropHead(count: number, bytesLeft: number): void {
    if (count === 0) return;
    this.#entries.splice(0, count);
    this.#memoryFirstIndex += count;
    this.#bytes = bytesLeft;
  }
}

/** The entries of one Ready, while they are being written. */
interface Write {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The hard state with this number is durable when these entries are. */
  readonly hardStateNumber: number;
}

/**
 * Tracks which part of the log and which hard state are durable, according to the host's reports.
 * Entries can be overwritten while they are being written, and an entry can come back after it was replaced. So the
 * (index, term) of a finished write alone does not determine what the disk will hold. Pending writes are therefore kept
 * in order, and a report completes the first write that it matches. An entry is not durable if a later write starts at
 * or before it.
 */
export class DurableLog {
  #index: number;
  #emittedIndex: number;
  readonly #writes: Write[] = [];
  #hardState: HardState;
  /** How many hard states were given to the host, and how many of them are known to be durable. */
  #hardStateNumber = 0;
  #hardStateDurable = 0;

  constructor(hardState: HardState, lastIndex: number) {
    this.#hardState = hardState;
    this.#index = lastIndex;
    this.#emittedIndex = lastIndex;
  }

  /** All entries up to this index are durable, and no pending write replaces them. */
  get index(): number {
    return this.#index;
  }
  /** The last index that was given to the host to write. */
  get emittedIndex(): number {
    return this.#emittedIndex;
  }

  /** Entries from `index` on were replaced in memory. */
  truncateFrom(index: number): void {
    this.#index = Math.min(this.#index, index - 1);
    this.#emittedIndex = Math.min(this.#emittedIndex, index - 1);
  }

  /** True when this hard state is the last that was given to the host. */
  emitted(term: number, vote: number): boolean {
    return this.#hardState.term === term && this.#hardState.vote === vote;
  }

  /** True when this hard state is the last, and known to be durable. */
  holds(term: number, vote: number): boolean {
    return this.emitted(term, vote) && this.#hardStateDurable === this.#hardStateNumber;
  }

  emitHardState(hardState: HardState): void {
    this.#hardState = hardState;
    this.#hardStateNumber++;
  }

  /** Called for a response to a message that was sent only after the last hard state was durable. */
  confirmHardState(): void {
    this.#hardStateDurable = this.#hardStateNumber;
  }

  emitEntries(entries: readonly Entry[]): void {
    const first = entries[0];
    const last = entries.at(-1);
    if (first === undefined || last === undefined) return;
    this.#emittedIndex = last.index;
    this.#writes.push({
      firstIndex: first.index,
      lastIndex: last.index,
      lastTerm: last.term,
      hardStateNumber: this.#hardStateNumber,
    });
  }

  /**
   * The host wrote everything up to the entry with this index and term. Unknown reports, such as repeated ones, are
   * ignored.
   */
  persisted(lastIndex: number, lastTerm: number): void {
    const at = this.#writes.findIndex((write) => write.lastIndex === lastIndex && write.lastTerm === lastTerm);
    const write = this.#writes[at];
    if (write === undefined) return;
    this.#hardStateDurable = Math.max(this.#hardStateDurable, write.hardStateNumber);
    this.#writes.splice(0, at + 1);
    let stable = Math.min(lastIndex, this.#emittedIndex);
    for (const later of this.#writes) stable = Math.min(stable, later.firstIndex - 1);
    this.#index = Math.max(this.#index, stable);
  }
}
