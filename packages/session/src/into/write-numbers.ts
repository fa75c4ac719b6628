import type { RequestId } from "@ringtide/common";

/** Numbers the writes of one session, of which several may be under way. Each then takes effect once. */
export class WriteNumbers {
  readonly #session: number;
  /** In ascending order. */
  readonly #open = new Set<number>();
  #last: number;

  /** Numbers begin behind `after`. A group that has taken one of these writes refuses all up to `after`. */
  constructor(session: number, after = 0) {
    this.#session = session;
    this.#last = after;
  }

  /** The highest number that was given out. */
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
