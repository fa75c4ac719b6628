import type { ExpiredRows, Written } from "@ringtide/cluster";
import { asRingtideError, RingtideError } from "@ringtide/common";
import { addExpired } from "../expired-rows.ts";
import { refusedSeries } from "../partial-writes.ts";
import { blocksWith, type TargetBlock } from "./blocks.ts";
import { isErrorOfTarget, type SkippedTargets } from "./skipped-targets.ts";
import type { Target } from "./targets.ts";

/** The limit on writes in flight. More would crowd out other clients' writes. */
const MAX_UNDER_WAY = 4;
/** Small blocks share a write up to this size, so that many devices with few rows need few log entries. */
const SHARED_BYTES = 64 * 1024;
/** The maximum number of targets that an error lists. */
const NAMED_TARGETS = 10;

type Write = (blocks: readonly TargetBlock[], isAligned: boolean) => Promise<Written>;

/** Blocks that will share a write. */
interface PendingWrite {
  readonly blocks: TargetBlock[];
  sizeBytes: number;
}

/** Writes the blocks of SELECT INTO, and counts the points written to each target. */
export class TargetWriter {
  readonly #write: Write;
  readonly #skipped: SkippedTargets;
  readonly #underWay = new Set<Promise<void>>();
  /** The first targets that were written. */
  readonly #named: Target[] = [];
  #writtenSeries = 0;
  /** Acknowledged points, and the most of any target. */
  writtenPoints = 0;
  maxWritten = 0;
  /** True once a block was added. */
  hasBegun = false;
  /** A write is a row batch or has encoded blocks, and is aligned or not. Each combination has an entry. */
  readonly #pending = new Map<number, PendingWrite>();
  #failure: RingtideError | undefined;
  /** Points of failed writes that may have taken effect. */
  #doubtfulPoints = 0;
  /** Written rows that were already older than the TTL of their target. */
  expired: ExpiredRows | undefined;

  constructor(write: Write, skipped: SkippedTargets) {
    this.#skipped = skipped;
    this.#write = write;
  }

  /** If this starts a write, it returns a promise to await before the next block, which rejects once a write has failed. */
  add(block: TargetBlock): Promise<void> | undefined {
    this.hasBegun = true;
    if (block.sizeBytes >= SHARED_BYTES) return this.#send([block]);
    const key = 2 * Number("rows" in block) + Number(isAligned([block]));
    const pending = this.#pending.get(key);
    if (pending === undefined || pending.sizeBytes + block.sizeBytes > SHARED_BYTES) {
      this.#pending.set(key, { blocks: [block], sizeBytes: block.sizeBytes });
      return pending && this.#send(pending.blocks);
    }
    pending.blocks.push(block);
    pending.sizeBytes += block.sizeBytes;
    return undefined;
  }

  async finish(): Promise<void> {
    for (const { blocks } of this.#pending.values()) await this.#send(blocks);
    this.#pending.clear();
    await Promise.all(this.#underWay);
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #send(blocks: readonly TargetBlock[]): Promise<void> {
    while (this.#underWay.size >= MAX_UNDER_WAY) await Promise.race(this.#underWay);
    if (this.#failure !== undefined) throw this.#failure;
    const write = this.#writeAndCount(blocks).finally(() => this.#underWay.delete(write));
    this.#underWay.add(write);
  }

  async #writeAndCount(blocks: readonly TargetBlock[]): Promise<void> {
    try {
      const { expired } = await this.#write(blocks, isAligned(blocks));
      this.expired = addExpired(this.expired, expired);
    } catch (error) {
      if (this.#skipped.isEnabled && isErrorOfTarget(error)) return await this.#writeOthers(blocks, error);
      const failure = asRingtideError(error);
      this.#failure ??= failure;
      // Each group accepts or rejects its own devices' blocks, so a rejected write may have partly succeeded.
      const isShared = blocks.some(({ targets }) => targets[0]?.device !== blocks[0]?.targets[0]?.device);
      if (!failure.spec.outcomeKnown || (isShared && failure.spec.judges === "data"))
        for (const { points } of blocks) this.#doubtfulPoints += sumOf(points);
      return;
    }
    for (const { targets, points } of blocks)
      for (const [at, target] of targets.entries()) this.#count(target, points[at] ?? 0);
  }

  /**
   * Writes rejected blocks again without the targets that caused the error. If the error does not list those, halving
   * finds them. Groups that have accepted their part get the same points again.
   */
  async #writeOthers(blocks: readonly TargetBlock[], error: RingtideError): Promise<void> {
    const all = [...new Set(blocks.flatMap(({ targets }) => targets))];
    const listed = new Set(error.code === "SERIES_LIMIT" ? refusedSeries(error).map(({ path }) => path) : []);
    for (const target of all) if (all.length === 1 || listed.has(target.path)) this.#skipped.add(target, error);
    const others = all.filter((target) => !this.#skipped.has(target));
    const half = others.length >>> 1;
    for (const part of others.length < all.length ? [others] : [others.slice(0, half), others.slice(half)])
      if (part.length > 0 && this.#failure === undefined) await this.#writeAndCount(blocksWith(blocks, new Set(part)));
  }

  #count(target: Target, points: number): void {
    const isNew = target.written === 0;
    target.written += points;
    if (target.counts !== undefined) target.counts[target.slot as number] = target.written;
    this.writtenPoints += points;
    this.maxWritten = Math.max(this.maxWritten, target.written);
    if (isNew && this.#writtenSeries++ < NAMED_TARGETS) this.#named.push(target);
    const { total } = target;
    if (total === undefined) return;
    total.written += points;
    this.maxWritten = Math.max(this.maxWritten, total.written);
    total.series = (total.series ?? 0) + Number(isNew);
  }

  /** Waits for the writes in flight, and extends an error with what was written. */
  async explain(cause: unknown): Promise<unknown> {
    await Promise.all(this.#underWay);
    const { writtenPoints } = this;
    const doubtfulPoints = this.#doubtfulPoints;
    if (writtenPoints === 0 && doubtfulPoints === 0) return cause;
    const { code, message, details, spec } = asRingtideError(cause);
    const named = this.#named.map(({ path, written }) => `${written} to ${path}`);
    const others = this.#writtenSeries - NAMED_TARGETS;
    if (others > 0) named.push(`the others to ${others} more series`);
    const where = named.length === 0 ? "" : ` (${named.join(", ")})`;
    const perhaps = doubtfulPoints === 0 ? "" : `, and possibly ${doubtfulPoints} more`;
    // Clients assume that a retryable error had no effect, so it must become OUTCOME_UNKNOWN.
    return new RingtideError(
      spec.retryable ? "OUTCOME_UNKNOWN" : code,
      `${message}. INTO has written ${writtenPoints} points${where}${perhaps}; they are not rolled back`,
      { details: { ...details, writtenPoints, doubtfulPoints }, cause },
    );
  }
}

/** The blocks of one write are either all aligned or all unaligned. */
function isAligned(blocks: readonly TargetBlock[]): boolean {
  return blocks[0]?.targets[0]?.isAligned === true;
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, one) => sum + one, 0);
}
