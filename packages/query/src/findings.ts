/* Points that a query reports in a note, such as the readings of a meter that it has ignored. */

/** One such point. `advice/warnings.ts` has the note for each kind. */
export interface Finding {
  readonly kind: string;
  readonly device: string;
  readonly measurement: string;
  readonly time: bigint;
  /** The numbers that the note shows, such as a reading and the one before it. */
  readonly values: readonly number[];
}

/** How many findings of one kind are kept. A note says "at least" from this count on. */
export const MAX_FINDINGS = 1000;

/**
 * The findings of a query, a fragment or a task. This is a set instead of a counter, because a point may be read several
 * times: for two items, by a pass that ends early and the next one, or by a replica that fails and the next one.
 */
export class Findings {
  /** In the order in which they were added. */
  readonly all: Finding[] = [];
  #keysByKind: Map<string, Set<string>> | undefined;

  has(kind: string): boolean {
    return this.#keysByKind?.has(kind) === true;
  }

  /** A loop over points checks this first, so that it does not create an object for each of them. */
  hasRoomFor(kind: string): boolean {
    return (this.#keysByKind?.get(kind)?.size ?? 0) < MAX_FINDINGS;
  }

  add(finding: Finding): void {
    const { kind, device, measurement, time } = finding;
    this.#keysByKind ??= new Map();
    const keys = this.#keysByKind.get(kind) ?? new Set();
    const key = `${time} ${device}.${measurement}`;
    if (keys.size === MAX_FINDINGS || keys.has(key)) return;
    this.#keysByKind.set(kind, keys.add(key));
    this.all.push(finding);
  }
}
