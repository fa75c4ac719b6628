import { type Session, tabletFromArrays } from "@ringtide/client";
import { Violation } from "../checks/violation.ts";

const DEVICES = ["root.scans.pairs.d0", "root.scans.pairs.d1"] as const;
const FIRST_ROWS = 100;

/** The last two values of each row must be equal. For LAST, the two rows must be. */
export const PAIR_QUERIES: readonly string[] = [
  `SELECT count(t), count(v) FROM ${DEVICES[0]}`,
  // A median keeps the query on the event loop.
  `SELECT median(t), median(v), sum(t), sum(v) FROM ${DEVICES[0]}`,
  "SELECT sum(t), sum(v) FROM root.scans.pairs.* ALIGN BY DEVICE",
  `SELECT t, v FROM ${DEVICES[0]} WHERE time = 51 FILL(double[previous])`,
  `SELECT LAST t, v FROM ${DEVICES[0]}`,
  `SELECT LAST t, v FROM ${DEVICES[0]} WHERE time <= 51`,
];

/** Every write gives two series of a device the same points. A result in which they differ has seen half of a write. */
export class PairedSeries {
  readonly #session: Session;
  #writes = 0;

  constructor(session: Session) {
    this.#session = session;
  }

  /** After the deletion, the statistics of the file are not enough for an aggregate. */
  async prepare(): Promise<void> {
    await this.#insert(
      Float64Array.from({ length: FIRST_ROWS }, (_, row) => 2 * row),
      new AbortController().signal,
    );
    await this.#session.execute("FLUSH");
    await this.#session.execute("DELETE FROM root.scans.pairs.*.* WHERE time >= 4 AND time <= 6");
  }

  /** Overwrites an old row, and appends one. */
  write(signal: AbortSignal): Promise<void> {
    return this.#insert(Float64Array.of(50, 2 * FIRST_ROWS + this.#writes), signal);
  }

  async #insert(times: Float64Array, signal: AbortSignal): Promise<void> {
    const values = new Float64Array(times.length).fill(++this.#writes);
    const columns = ["t", "v"].map((name) => ({ name, type: "DOUBLE" as const, values }));
    await this.#session.insert(
      DEVICES.map((device) => tabletFromArrays({ device, times, columns })),
      { signal },
    );
  }

  async check(sql: string, signal: AbortSignal): Promise<void> {
    const rows = await (await this.#session.execute(sql, { consistency: "strong", signal })).toArray();
    const pairs = sql.includes("LAST")
      ? [rows.map(({ values }) => values[1])]
      : rows.map(({ values }) => values.slice(-2));
    if (rows.length === 0 || pairs.some(([t, v]) => t !== v))
      throw new Violation("a query sees whole writes", `${sql}: ${pairs.join(" ")}`);
  }
}
