/** The part of a limit that stays available to the other users when one user has reached it. */
const RESERVE = 1 / 4;
/** Users that hold nothing are remembered up to this number, so that a request creates no entry. */
const MIN_ENTRIES = 64;

/** Counts how much of a node's limited resource each user holds, so that the limit refuses the one who holds most. */
export class UserShares {
  readonly #shares = new Map<string, { amount: number }>();
  #maxEntries = MIN_ENTRIES;
  #total = 0;
  /** The largest amount. Undefined once its holder has returned some, until it is needed again. */
  #most: number | undefined = 0;

  get total(): number {
    return this.#total;
  }

  of(user: string): number {
    return this.#shares.get(user)?.amount ?? 0;
  }

  /** A negative amount returns what the user held. */
  add(user: string, amount: number): void {
    this.#total += amount;
    const share = this.#shares.get(user);
    const before = share?.amount ?? 0;
    if (amount < 0 && before === this.#most) this.#most = undefined;
    if (this.#most !== undefined && before + amount > this.#most) this.#most = before + amount;
    if (share !== undefined) {
      share.amount += amount;
      return;
    }
    if (this.#shares.size >= this.#maxEntries) {
      for (const [name, other] of this.#shares) if (other.amount === 0) this.#shares.delete(name);
      this.#maxEntries = Math.max(MIN_ENTRIES, 2 * this.#shares.size);
    }
    this.#shares.set(user, { amount });
  }

  /**
   * True if the user may not take `more`. The user who holds most stops at the limit, as a lone user does. The others
   * may exceed it by a quarter, however far that user has exceeded it.
   */
  exceeds(user: string, more: number, limit: number): boolean {
    const wanted = this.#total + more;
    if (wanted <= limit) return false;
    // Every waiting request asks again after each release, and there may be thousands of users.
    this.#most ??= Array.from(this.#shares.values()).reduce((largest, { amount }) => Math.max(largest, amount), 0);
    const most = this.#most;
    return this.of(user) >= most || wanted - Math.max(0, most - limit) > limit * (1 + RESERVE);
  }
}
