const MAX_DRIFT_MS = 10;

/** Rounds to a whole second. */
export function withoutDrift(ms: number): number {
  return Math.round(ms / 1000) * 1000;
}

/**
 * Detects times such as 00:59:59.998, which a spreadsheet shows as 01:00:00. A sheet stores fractions of days, and the
 * errors add up when a time is filled down a column.
 */
export class TimeDrift {
  /** The previous time of each column. */
  readonly #previous = new Map<number, number>();
  #drifted = 0;
  #hasMilliseconds = false;

  /** The number of drifted times. It is 0 if any time shows that the sheet's milliseconds are data. */
  get count(): number {
    return this.#hasMilliseconds ? 0 : this.#drifted;
  }

  add(ms: number, column: number): void {
    const driftMs = Math.abs(ms - withoutDrift(ms));
    const previous = this.#previous.get(column) ?? ms;
    const wouldMerge = previous !== ms && withoutDrift(previous) === withoutDrift(ms);
    this.#previous.set(column, ms);
    if (driftMs > 0) this.#drifted++;
    this.#hasMilliseconds ||= driftMs > MAX_DRIFT_MS || wouldMerge;
  }
}
