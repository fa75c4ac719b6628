import type { RequestId } from "@ringtide/common";

/** Numbers the concurrent writes of one session, so that each takes effect exactly once. */
export class WriteNumbers {
  readonly #session: number;
  /** The numbers of the writes in flight, in ascending order. */
  readonly #open = new Set<number>();
  #last: number;

  /** Numbers start above `after`. Once a group has accepted one of them, it rejects all numbers up to `after`. */
  constructor(session: number, after = 0) {
    this.#session = session;
    this.#last = after;
  }

  /** The highest number issued so far. */
  get last(): number {
    return this.#last;
  }

  async write<T>(send: (request: RequestId) => Promise<T>): Promise<T> {
    const sequence = ++this.#last;
    const [oldest = sequence] = this.#open;
    this.#open.add(sequence);
    try {
      return await send({
        session: this.#session,
        sequence,
        acknowledged: oldest - 1,
        retry: false,
        waitsForRoom: true,
      });
    } finally {
      this.#open.delete(sequence);
    }
  }
}
