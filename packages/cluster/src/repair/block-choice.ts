import { NO_BLOCK } from "@ringtide/tsfile";

/** The digest of each block of one copy of a file. */
export type BlockDigests = BigUint64Array;

/** Limited, because each attempt reads the whole file. */
const MOST_ATTEMPTS = 64;

/**
 * Proposes combinations of blocks from which an intact file may be assembled, the most likely first. All copies may be
 * damaged, but a block that is identical in several copies is probably good.
 */
export class BlockChoice {
  readonly #own: BlockDigests;
  readonly #others: BlockDigests[] = [];
  readonly #tried = new Set<string>();

  constructor(own: BlockDigests) {
    this.#own = own;
  }

  /** False while only this node's copy is known. */
  get hasOthers(): boolean {
    return this.#others.length > 0;
  }

  add(copy: BlockDigests): void {
    this.#others.push(copy);
  }

  /**
   * Returns the next untried combination, or undefined if none is left. The first takes the majority's version of each
   * block, the next ones are the other copies as they are. Further combinations follow only if `hasAll` copies are
   * known.
   */
  next(hasAll: boolean): BlockDigests | undefined {
    if (this.#tried.size >= MOST_ATTEMPTS) return undefined;
    for (const way of this.#ways(hasAll)) {
      const text = way.join();
      if (this.#tried.has(text)) continue;
      this.#tried.add(text);
      return way;
    }
    return undefined;
  }

  *#ways(hasAll: boolean): Generator<BlockDigests> {
    const choices = Array.from(this.#own, (_, block) => this.#choicesFor(block));
    if (choices.some(({ length }) => length === 0)) return;
    const likeliest = BigUint64Array.from(choices, ([first]) => first?.digest ?? NO_BLOCK);
    yield likeliest;
    for (const copy of this.#others) if (!copy.includes(NO_BLOCK)) yield copy;
    if (!hasAll) return;
    const open = choices.flatMap((found, block) => (found.length > 1 ? [{ block, found }] : []));
    open.sort((a, b) => leadOf(a.found) - leadOf(b.found));
    for (let attempt = 1; attempt < MOST_ATTEMPTS * 2; attempt++) {
      const way = likeliest.slice();
      let left = attempt;
      for (const { block, found } of open) {
        way[block] = found[left % found.length]?.digest ?? NO_BLOCK;
        left = Math.floor(left / found.length);
      }
      if (left > 0) return;
      yield way;
    }
  }

  /** The digests of a block in all copies, the most common first. In a tie, this node's comes last. */
  #choicesFor(block: number): readonly Choice[] {
    const votes = new Map<bigint, number>();
    for (const copy of [...this.#others, this.#own]) {
      const digest = copy[block] ?? NO_BLOCK;
      if (digest !== NO_BLOCK) votes.set(digest, (votes.get(digest) ?? 0) + 1);
    }
    return Array.from(votes, ([digest, count]) => ({ digest, count })).sort((a, b) => b.count - a.count);
  }
}

interface Choice {
  readonly digest: bigint;
  readonly count: number;
}

/** The margin of votes between the first and the second choice. */
function leadOf([first, second]: readonly Choice[]): number {
  return (first?.count ?? 0) - (second?.count ?? 0);
}
