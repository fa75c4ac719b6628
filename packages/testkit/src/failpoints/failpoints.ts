/** Counts how often each failpoint is passed, and ends the process at the armed one. */
export class Failpoints {
  readonly #hits = new Map<string, number>();
  readonly #die: (name: string) => never;
  #armed: { readonly name: string; left: number; behind: string | undefined } | undefined;
  #hung: ReadonlySet<string> = new Set();
  #released = Promise.withResolvers<void>();
  /** Makes writes fail as on a full disk. */
  isFull = false;

  /** `die` must end the process immediately. */
  constructor(die: (name: string) => never) {
    this.#die = die;
  }

  /** For each failpoint, how often it was passed since the start. */
  get hits(): ReadonlyMap<string, number> {
    return this.#hits;
  }

  /**
   * Arms a failpoint: the process dies when it passes `name` for the `hit`th time. Counting begins now, or after
   * `behind` is passed.
   */
  arm(name: string, hit: number, behind?: string): void {
    this.#armed = { name, left: hit, behind };
  }

  disarm(): void {
    this.#armed = undefined;
  }

  /**
   * Makes calls at these places hang until a later call of `hang` leaves the place out. A place is a name without its
   * last word.
   */
  hang(places: Iterable<string>): void {
    this.#hung = new Set(places);
    this.#released.resolve();
    this.#released = Promise.withResolvers<void>();
  }

  /** Resolves once the place does not hang. */
  async gate(place: string): Promise<void> {
    while (this.#hung.has(place)) await this.#released.promise;
  }

  /** Call when the process passes the failpoint `name`. */
  reach(name: string): void {
    if (this.isDue(name)) this.#die(name);
  }

  /** Like `reach`, for a caller that must prepare the crash. If it returns true, the caller must call `die`. */
  isDue(name: string): boolean {
    this.#hits.set(name, (this.#hits.get(name) ?? 0) + 1);
    const armed = this.#armed;
    if (armed?.behind !== undefined) {
      if (armed.behind === name) armed.behind = undefined;
      return false;
    }
    if (armed?.name !== name) return false;
    return --armed.left === 0;
  }

  die(name: string): never {
    this.#die(name);
  }
}
