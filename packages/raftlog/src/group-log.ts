import { assert, failedAssertion, type GroupNumber, groupName } from "@ringtide/common";
import { type Entry, type HardState, TermRuns } from "@ringtide/raft";
import type { RecoveredGroup } from "./options.ts";
import type { PositionRange } from "./position-range.ts";

const CHUNK = 4096;
const SMALLEST_CHUNK = 64;

/** The record positions and lengths of the entries with an index in [number × CHUNK, (number + 1) × CHUNK). */
class Chunk {
  positions: Float64Array;
  lengths: Uint32Array;
  /** The total size of the chunk's records, which speeds up sums over many chunks. */
  totalBytes = 0;

  constructor(slots: number) {
    this.positions = new Float64Array(slots);
    this.lengths = new Uint32Array(slots);
  }

  /** Grows in steps, because a node may have many groups with few entries each. */
  makeRoom(slot: number): void {
    let slots = this.positions.length;
    if (slot < slots) return;
    while (slots <= slot) slots *= 4;
    const positions = new Float64Array(slots);
    positions.set(this.positions);
    this.positions = positions;
    const lengths = new Uint32Array(slots);
    lengths.set(this.lengths);
    this.lengths = lengths;
  }
}

/** Maps one group's indexes [first, next) to the locations of their records, in 12 bytes per entry. */
class EntryIndex {
  #chunks: Chunk[] = [];
  #firstChunk = 0;
  #first: number;
  #next: number;

  constructor(firstIndex: number) {
    this.#first = firstIndex;
    this.#next = firstIndex;
    this.#firstChunk = Math.floor(firstIndex / CHUNK);
  }

  get first(): number {
    return this.#first;
  }
  get next(): number {
    return this.#next;
  }

  /** Adds the entry with index `next`. */
  push(position: number, length: number): void {
    const index = this.#next;
    const number = Math.floor(index / CHUNK) - this.#firstChunk;
    if (number === this.#chunks.length) this.#chunks.push(new Chunk(SMALLEST_CHUNK));
    const chunk = this.#chunk(index);
    const slot = index % CHUNK;
    chunk.makeRoom(slot);
    chunk.positions[slot] = position;
    chunk.lengths[slot] = length;
    chunk.totalBytes += length;
    this.#next = index + 1;
  }

  position(index: number): number {
    return this.#chunk(index).positions[index % CHUNK] as number;
  }

  length(index: number): number {
    return this.#chunk(index).lengths[index % CHUNK] as number;
  }

  #chunk(index: number): Chunk {
    const chunk = this.#chunks[Math.floor(index / CHUNK) - this.#firstChunk];
    if (chunk === undefined) throw failedAssertion(`index ${index} outside of [${this.#first}, ${this.#next})`);
    return chunk;
  }

  /** Removes the entries from `index` on. */
  truncate(index: number): void {
    if (index >= this.#next) return;
    assert(index >= this.#first, `truncating at ${index} before ${this.#first}`);
    const keptChunks = Math.ceil(index / CHUNK) - this.#firstChunk;
    this.#chunks.length = Math.min(this.#chunks.length, Math.max(0, keptChunks));
    const last = this.#chunks.at(-1);
    const end = Math.min(this.#next, (this.#firstChunk + this.#chunks.length) * CHUNK);
    if (last !== undefined) for (let i = index; i < end; i++) last.totalBytes -= last.lengths[i % CHUNK] as number;
    this.#next = index;
  }

  /** Removes the entries below `index`. */
  truncatePrefix(index: number): void {
    assert(
      index >= this.#first && index <= this.#next,
      `truncating the prefix at ${index} outside of [${this.#first}, ${this.#next}]`,
    );
    this.#first = index;
    const firstChunk = Math.floor(index / CHUNK);
    this.#chunks.splice(0, firstChunk - this.#firstChunk);
    this.#firstChunk = firstChunk;
  }

  /** The total record size of the entries from `index` on. */
  bytesSince(index: number): number {
    const from = Math.max(index, this.#first);
    if (from >= this.#next) return 0;
    const chunk = this.#chunk(from);
    const number = Math.floor(from / CHUNK);
    const end = Math.min(this.#next, (number + 1) * CHUNK);
    let bytes = 0;
    for (let i = from; i < end; i++) bytes += chunk.lengths[i % CHUNK] as number;
    for (let i = number + 1 - this.#firstChunk; i < this.#chunks.length; i++) bytes += this.#chunks[i]?.totalBytes ?? 0;
    return bytes;
  }

  /** The first index whose record ends after `position`. Positions grow with the index. */
  firstNotBefore(position: number): number {
    let low = this.#first;
    let high = this.#next;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.position(middle) + this.length(middle) <= position) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** The start of a group's log. Entries below `firstIndex` were truncated; the last of them had `termBefore`. */
export interface LogStart {
  readonly firstIndex: number;
  readonly termBefore: number;
}

export const NOT_TRUNCATED: LogStart = { firstIndex: 1, termBefore: 0 };
export const NO_HARD_STATE: HardState = { term: 0, vote: 0 };

/** The later of two hard states of one group: the one with the higher term, or in the same term the one with a vote. */
export function laterHardState(a: HardState, b: HardState): HardState {
  if (a.term !== b.term) return a.term > b.term ? a : b;
  return a.vote === 0 ? b : a;
}

/** The in-memory state of one group's log: the locations and terms of its entries, and its hard state. */
export class GroupLog {
  readonly group: GroupNumber;
  hardState: HardState = NO_HARD_STATE;
  /** The position of the last hard state record in the log; undefined when there is none. */
  hardStatePosition: number | undefined;
  /** True if durable entries of the group were, or may have been, lost. */
  damaged = false;
  /** The group's entries at these positions are invalid: they follow damage or precede a reset. */
  ignored: readonly PositionRange[] = [];
  /** The end position of the last append to this group since the log was opened. */
  appendedUpTo = 0;
  /** While the group is being reset, nothing may be appended to it. */
  isResetting = false;
  readonly #index: EntryIndex;
  readonly #terms = new TermRuns();
  #termBefore: number;

  constructor(group: GroupNumber, start: LogStart) {
    this.group = group;
    this.#index = new EntryIndex(start.firstIndex);
    this.#termBefore = start.termBefore;
  }

  get firstIndex(): number {
    return this.#index.first;
  }
  get lastIndex(): number {
    return this.#index.next - 1;
  }
  get logStart(): LogStart {
    return { firstIndex: this.firstIndex, termBefore: this.#termBefore };
  }

  /** Known for every index in [firstIndex − 1, lastIndex]. */
  term(index: number): number | undefined {
    if (index === this.firstIndex - 1) return this.#termBefore;
    return index >= this.firstIndex && index <= this.lastIndex ? this.#terms.termOf(index) : undefined;
  }

  /** Throws unless the hard state and the entries are a valid continuation of the group's log. */
  check(hardState: HardState | undefined, entries: readonly Entry[]): void {
    if (this.isResetting) throw this.#invalidAppend("it is being reset");
    if (hardState !== undefined) {
      const { term, vote } = this.hardState;
      const follows = hardState.term > term || (hardState.term === term && (vote === 0 || vote === hardState.vote));
      if (!follows)
        throw this.#invalidAppend(
          `hard state going back from (${term}, ${vote}) to (${hardState.term}, ${hardState.vote})`,
        );
    }
    const first = entries[0];
    if (first === undefined) return;
    if (first.index < this.firstIndex || first.index > this.lastIndex + 1)
      throw this.#invalidAppend(`${first.index} is outside of [${this.firstIndex}, ${this.lastIndex + 1}]`);
    let index = first.index;
    let term = this.term(index - 1) ?? 0;
    for (const entry of entries) {
      if (entry.index !== index) throw this.#invalidAppend(`entry ${entry.index} where ${index} was expected`);
      if (entry.term < term) throw this.#invalidAppend(`entry ${index} has term ${entry.term} after ${term}`);
      index++;
      term = entry.term;
    }
  }

  #invalidAppend(problem: string): Error {
    return failedAssertion(`append to ${groupName(this.group)}: ${problem}`);
  }

  /** Registers an entry whose record is at `position`. The entry replaces all entries from `index` on. */
  put(index: number, term: number, position: number, length: number): void {
    this.truncate(index);
    this.#index.push(position, length);
    this.#terms.push(index, term);
  }

  /** Removes the entries from `index` on. */
  truncate(index: number): void {
    if (index > this.lastIndex) return;
    this.#index.truncate(index);
    this.#terms.truncateFrom(index);
  }

  /** Removes the entries below `index`, which is at most lastIndex + 1. */
  truncatePrefix(index: number): void {
    if (index <= this.firstIndex) return;
    const termBefore = this.term(index - 1);
    assert(termBefore !== undefined, `truncating ${groupName(this.group)} at ${index} beyond ${this.lastIndex}`);
    this.#termBefore = termBefore;
    if (index > this.lastIndex) this.#terms.truncateFrom(this.firstIndex);
    else this.#terms.truncatePrefix(index);
    this.#index.truncatePrefix(index);
  }

  position(index: number): number {
    return this.#index.position(index);
  }
  length(index: number): number {
    return this.#index.length(index);
  }
  bytesSince(index: number): number {
    return this.#index.bytesSince(index);
  }
  /** The position of the first record that the group still needs for its entries. */
  get oldestPosition(): number | undefined {
    return this.lastIndex < this.firstIndex ? undefined : this.position(this.firstIndex);
  }

  /** Returns the group's current state, given that the log is durable up to `durablePosition`. */
  describe(durablePosition: number): RecoveredGroup {
    return {
      group: this.group,
      hardState: this.hardState,
      firstIndex: this.firstIndex,
      lastIndex: this.lastIndex,
      termRuns: this.#terms.list(),
      durableIndex: this.#index.firstNotBefore(durablePosition) - 1,
      damaged: this.damaged,
    };
  }
}
