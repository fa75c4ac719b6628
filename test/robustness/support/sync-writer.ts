import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import type { SeededRandom } from "@ringtide/testkit";

export const COLUMNS = 5;
const TABLET_ROWS = 5000;
const CHANGED_ROWS = 500;

/**
 * Writes new rows, late rows, overwrites and deletions to one device, and tracks exactly which rows it has. It retries
 * each request until it gets a definite result.
 */
export class SyncWriter {
  readonly device: string;
  readonly #session: Session;
  readonly #random: SeededRandom;
  /** 1 for each timestamp that has a row. */
  #present = new Uint8Array(1 << 16);
  #next = 0;
  written = 0;

  private constructor(device: string, session: Session, random: SeededRandom) {
    this.device = device;
    this.#session = session;
    this.#random = random;
  }

  static async open(device: string, addresses: readonly string[], random: SeededRandom): Promise<SyncWriter> {
    return new SyncWriter(device, await connect({ addresses, retryTimeoutMs: 120_000 }), random);
  }

  /** How many rows the device should have. */
  get rows(): number {
    return this.#present.reduce((sum, one) => sum + one, 0);
  }

  /** Sends one request. With `grows` it usually appends rows; otherwise it only backfills, overwrites or deletes. */
  async step(grows: boolean): Promise<void> {
    const kind = this.#random.unit() * (grows ? 1 : 0.2);
    const from = this.#next === 0 ? 0 : this.#random.below(this.#next);
    if (kind < 0.05) await this.#delete(from, from + this.#random.below(CHANGED_ROWS));
    else if (kind < 0.2) await this.#insert(from, CHANGED_ROWS);
    else {
      // Leave a gap for late rows to fill.
      const first = this.#next + this.#random.below(50);
      await this.#insert(first, TABLET_ROWS);
    }
  }

  async #insert(first: number, rows: number): Promise<void> {
    const times = Array.from({ length: rows }, (_, i) => first + i);
    const columns = Array.from({ length: COLUMNS }, (_, c) => {
      const salt = this.#random.below(1000);
      // The last column is random, so that the data does not compress away.
      const valueAt = c === COLUMNS - 1 ? () => this.#random.unit() : (time: number) => time + c + salt / 7;
      return { name: `s${c}`, type: "DOUBLE" as const, values: times.map(valueAt) };
    });
    await this.#repeated(() => this.#session.insert(tabletFromArrays({ device: this.device, times, columns })));
    this.#mark(first, first + rows, 1);
    this.#next = Math.max(this.#next, first + rows);
    this.written += rows;
  }

  async #delete(from: number, to: number): Promise<void> {
    const sql = `DELETE FROM ${this.device}.* WHERE time >= ${from} AND time <= ${to}`;
    await this.#repeated(() => this.#session.execute(sql));
    this.#mark(from, to + 1, 0);
  }

  /** Retrying is safe, because each request is idempotent and no other is in flight. */
  async #repeated(act: () => Promise<unknown>): Promise<void> {
    for (;;) {
      try {
        await act();
        return;
      } catch (error) {
        if (asRingtideError(error).spec.judges !== undefined) throw error;
        await new Promise((done) => setTimeout(done, 200));
      }
    }
  }

  #mark(from: number, to: number, value: 0 | 1): void {
    if (to > this.#present.length) {
      const grown = new Uint8Array(2 ** Math.ceil(Math.log2(to)));
      grown.set(this.#present);
      this.#present = grown;
    }
    this.#present.fill(value, from, to);
  }

  async close(): Promise<void> {
    await this.#session.close();
  }
}
