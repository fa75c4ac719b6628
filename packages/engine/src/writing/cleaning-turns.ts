/** A part of a split group. It must clean its inherited files: rewrite them without the other parts' data. */
export interface CleaningPart {
  /** The names of the files still to be cleaned, oldest first. */
  readonly unclean: () => readonly string[];
  /** Estimates the size of the part's own data in one of these files. */
  readonly ownBytes: (name: string) => number;
}

/** A file whose cleaning stalls for this long loses its turn: one of the parts may have no leader. */
const LONGEST_WAIT_MS = 60_000;

/**
 * Makes all parts on a node clean one file before the next while disk space is low. A shared file occupies space until
 * the last part has rewritten it, so uncoordinated parts could fill the disk before any old file is freed.
 */
export class CleaningTurns {
  /** The expected output of the compactions that are running or queued. Others must not count on this space. */
  claimedBytes = 0;
  readonly #parts = new Set<CleaningPart>();
  #current: string | undefined;
  /** The last time that a part was allowed to rewrite the current file. */
  #sinceMs = 0;
  /** The files that lost their turn. */
  readonly #passedOver = new Set<string>();

  add(part: CleaningPart): void {
    this.#parts.add(part);
  }

  remove(part: CleaningPart): void {
    this.#parts.delete(part);
  }

  /** True when the part may rewrite the file now, given `roomBytes` of available disk space. */
  take(part: CleaningPart, name: string, roomBytes: number, nowMs: number): boolean {
    if (this.#current !== undefined && nowMs - this.#sinceMs >= LONGEST_WAIT_MS) {
      this.#passedOver.add(this.#current);
      this.#current = undefined;
    }
    const counts = (file: string) => file === name || !this.#passedOver.has(file);
    const unclean = Array.from(this.#parts, (one) => ({ one, files: one.unclean().filter(counts) }));
    const isUnderWay = unclean.some(({ files }) => files.some((file) => file === this.#current));
    const current = isUnderWay ? this.#current : undefined;
    if (current !== undefined && current !== name) return false;
    const having = unclean.filter(({ files }) => files.includes(name));
    // An older file comes first, because the part that still has it can free its space.
    if (current === undefined && having.some(({ files: [oldest] }) => oldest !== name)) return false;
    // The first part needs space for all that follow. After a restart, some may have rewritten the file already.
    const writing = current === undefined ? having.map(({ one }) => one) : [part];
    if (roomBytes < writing.reduce((bytes, one) => bytes + one.ownBytes(name), 0)) return false;
    this.#current = name;
    this.#sinceMs = nowMs;
    this.#passedOver.delete(name);
    return true;
  }
}
