/** How the requests of a workload ended. */
export interface Tally {
  /** Number of requests. A tablet is one request. */
  readonly requests: number;
  readonly answered: number;
  /** Requests without an answer before their time limit. */
  readonly timedOut: number;
  /** Number of errors by code, excluding timeouts. */
  readonly errors: Readonly<Record<string, number>>;
}

export class Counts {
  #requests = 0;
  #answered = 0;
  #timedOut = 0;
  readonly #errors = new Map<string, number>();

  request(): void {
    this.#requests++;
  }
  answer(): void {
    this.#answered++;
  }
  timeout(): void {
    this.#timedOut++;
  }
  error(code: string): void {
    this.#errors.set(code, (this.#errors.get(code) ?? 0) + 1);
  }

  tally(): Tally {
    const errors = Object.fromEntries([...this.#errors].sort(([a], [b]) => (a < b ? -1 : 1)));
    return { requests: this.#requests, answered: this.#answered, timedOut: this.#timedOut, errors };
  }
}
