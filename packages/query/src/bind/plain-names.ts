import { ByteCache, type Clock } from "@ringtide/common";
import type { AmbiguousNames } from "@ringtide/sql";

const MAX_AGE_MS = 10_000;
const MAX_BYTES = 4 * 1024 * 1024;

/**
 * Remembers the statements whose names, such as `flow-rate`, were series and lacked the operands of any calculation, so that
 * repeating one costs no lookup. An entry is wrong only if such a series is dropped and its operands are created within its age.
 */
export class PlainNames {
  readonly #clock: Clock;
  readonly #validUntilMs = new ByteCache<number>(MAX_BYTES);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  has(user: string, names: AmbiguousNames): boolean {
    return (this.#validUntilMs.get(keyOf(user, names)) ?? Number.NEGATIVE_INFINITY) > this.#clock.monotonicMs();
  }

  add(user: string, names: AmbiguousNames): void {
    this.#validUntilMs.put(keyOf(user, names), this.#clock.monotonicMs() + MAX_AGE_MS, 0);
  }
}

/** Omits the positions, so that statements with other literals in WHERE share an entry. */
function keyOf(user: string, { scopes, signed }: AmbiguousNames): string {
  return JSON.stringify([user, scopes, signed.map(({ place: _, ...name }) => name)]);
}
