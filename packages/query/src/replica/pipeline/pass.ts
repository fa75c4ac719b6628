/*
 * Files are in slot order, and results in the order of partitions and times. A result is therefore buffered, in as many
 * passes as its size requires. A pass that fills its memory ends earlier and leaves the rest to the next one, so it
 * never fails or starts again.
 */
import type { TimeRange } from "@ringtide/engine";
import type { MemoryBudget } from "../../budget.ts";
import { intersectRanges } from "../../ranges.ts";
import type { PartitionedList } from "./model.ts";

/** A pass aims at this share of its memory, because partitions and times are not all alike. */
const TARGET_SHARE = 0.75;
/** A pass covers at most this many times the devices or positions of the one before. */
const MAX_GROWTH = 8;

/** The coordinator holds two messages of each group. */
const MESSAGE_BYTES = 512 * 1024;
const MESSAGE_MEMORY_PARTS = 64;

export function maxMessageBytes(budget: MemoryBudget): number {
  return Math.min(MESSAGE_BYTES, budget.maxBytes / MESSAGE_MEMORY_PARTS);
}

/**
 * The current pass over a list. It covers whole partitions, or some positions of one partition, or some devices of one
 * partition at one position. A position is a time, or for aggregates the number of a window.
 */
export class Pass {
  readonly list: PartitionedList;
  readonly descending: boolean;
  /** The buffer may take half of the memory that the query has left. */
  readonly maxBytes: number;
  /** The pass covers the partitions [partition, endPartition), and the devices [first, end). */
  partition = 0;
  endPartition = 0;
  first = 0;
  end = 0;
  positions: TimeRange;
  readonly #allPositions: TimeRange;
  readonly #budget: MemoryBudget;
  #usedBytes = 0;
  #chargedBytes = 0;

  constructor(list: PartitionedList, positions: TimeRange, descending: boolean, budget: MemoryBudget) {
    this.list = list;
    this.descending = descending;
    this.maxBytes = (budget.maxBytes - budget.usedBytes) / 2;
    this.positions = positions;
    this.#allPositions = positions;
    this.#budget = budget;
  }

  get isDone(): boolean {
    return this.partition === this.list.starts.length - 1;
  }

  /** The first position in the order of the result. */
  get firstPosition(): bigint {
    return this.descending ? this.positions.to : this.positions.from;
  }

  /** How much larger than this one the next pass can be. */
  get growth(): number {
    return Math.min(MAX_GROWTH, (TARGET_SHARE * this.maxBytes) / Math.max(1, this.#usedBytes));
  }

  /**
   * Sets the memory that the buffer uses. Its spare capacity is charged too, as far as it may be used. Throws
   * QUERY_TOO_LARGE if the query cannot have that much.
   */
  charge(sizeBytes: number, advice?: string, capacityBytes = sizeBytes): void {
    const chargedBytes = Math.max(sizeBytes, Math.min(capacityBytes, Math.floor(this.maxBytes)));
    const addedBytes = chargedBytes - this.#chargedBytes;
    this.#usedBytes = sizeBytes;
    this.#chargedBytes = chargedBytes;
    this.#budget.reserve(addedBytes, advice);
  }

  /** Moves on to the following partitions that have this many devices, but at least to one. */
  nextPartitions(devices: number): void {
    const { starts, partitionOf } = this.list;
    this.charge(0);
    this.partition = this.endPartition;
    this.first = starts[this.partition] as number;
    this.positions = this.#allPositions;
    const last = partitionOf[Math.min(this.first + Math.max(1, Math.floor(devices)), partitionOf.length) - 1] ?? 0;
    this.endBeforePartition(last + 1);
  }

  /** Moves on within the partition. Returns false if the pass has completed its partitions. */
  nextInPartition(keepsEmptyWindows: boolean): boolean {
    const { starts } = this.list;
    const { from, to } = this.positions;
    const all = this.#allPositions;
    if (this.end < (starts[this.endPartition] as number)) this.first = this.end;
    else {
      if (this.descending ? from === all.from : to === all.to) return false;
      this.first = starts[this.partition] as number;
      this.positions = this.descending ? { from: all.from, to: from - 1n } : { from: to + 1n, to: all.to };
      // A pass without rows says nothing about their density. But empty windows in the result count towards a LIMIT.
      if (this.#usedBytes > 0 || keepsEmptyWindows) this.limitPositions(Number(to - from + 1n) * this.growth);
    }
    this.end = starts[this.endPartition] as number;
    this.charge(0);
    return true;
  }

  endBeforePartition(partition: number): void {
    this.endPartition = partition;
    this.end = this.list.starts[partition] as number;
  }

  /** Keeps this many first positions, but at least one. The pass must have one partition. */
  limitPositions(count: number | bigint): void {
    const { from, to } = this.positions;
    const distance = (typeof count === "bigint" ? count : BigInt(Math.max(1, Math.floor(count)))) - 1n;
    const kept = this.descending ? { from: to - distance, to } : { from, to: from + distance };
    this.positions = intersectRanges(this.positions, kept);
  }

  /** Ends the pass before a row, or somewhat earlier. The pass must have a row before that one. */
  endBeforeRow(device: number, position: bigint): void {
    const partition = this.list.partitionOf[device] as number;
    this.endBeforePartition(Math.max(partition, this.partition + 1));
    if (partition > this.partition) return;
    const earlierPositions = this.descending ? this.firstPosition - position : position - this.firstPosition;
    if (earlierPositions > 0n) this.limitPositions(earlierPositions);
    else {
      this.limitPositions(1);
      this.end = device;
    }
  }
}
