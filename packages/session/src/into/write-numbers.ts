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

  /** The count of numbers from the oldest write in flight to the newest. A group must remember that many outcomes. */
  get span(): number {
    const [oldest] = this.#open;
    return oldest === undefined ? 0 : this.#last - oldest + 1;
  }

  /** Numbers a write, which is in flight until `end` is called. */
  begin(): RequestId {
    const sequence = ++this.#last;
    const [oldest = sequence] = this.#open;
    this.#open.add(sequence);
    return { session: this.#session, sequence, acknowledged: oldest - 1, retry: false, waitsForRoom: true };
  }

  end({ sequence }: RequestId): void {
    this.#open.delete(sequence);
  }

  async write<T>(send: (request: RequestId) => Promise<T>): Promise<T> {
    const request = this.begin();
    try {
      return await send(request);
    } finally {
      this.end(request);
    }
  }
}
