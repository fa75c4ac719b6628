import type { Session } from "@ringtide/client";
import type { SeededRandom } from "@ringtide/testkit";
import type { Journal } from "./journal.ts";
import { addToWindow, LONG_WINDOW_MS, type Points, WINDOW_MS } from "./model.ts";
import { addRows, type TabletRow, tabletOf } from "./streams.ts";

export const GATEWAYS = "root.gateways";
const STEP_MS = 500;
/** A backlog is delivered once this many of its windows have a result. */
const LATE_WINDOWS = { min: 2, max: 12 };

/** Which rows each device holds back. Its windows are thus first computed from some of their rows, or from none. */
const HOLDS: Readonly<Record<string, (row: number) => boolean>> = {
  d0: (row) => row % 2 === 1,
  d1: (row) => row % 50 < 30,
  d2: () => true,
};

/** The second query reads the results of the first, so it must repair what that has repaired. */
export const SUMS_OF_GATEWAYS: readonly string[] = [
  // It is polled before the first run.
  "CREATE TIMESERIES root.sums.gateways.d0.v DOUBLE",
  `CREATE CONTINUOUS QUERY gateways BEGIN
    SELECT sum(v) INTO root.sums.gateways.\${2}(v) FROM ${GATEWAYS}.* GROUP BY time(${WINDOW_MS}ms) ALIGN BY DEVICE END`,
  `CREATE CONTINUOUS QUERY chained BEGIN
    SELECT sum(v) INTO root.sums.chained.\${3}(v) FROM root.sums.gateways.* GROUP BY time(${LONG_WINDOW_MS}ms) ALIGN BY DEVICE END`,
];

interface GatewaysParts {
  readonly session: Session;
  readonly model: Points;
  readonly journal: Journal;
  readonly random: SeededRandom;
}

/** Devices that hold rows back, and deliver that backlog only after a continuous query has written its windows. */
export class Gateways {
  readonly #parts: GatewaysParts;
  readonly #startMs = Date.now();
  #rows = 0;
  /** The first row of the backlog. All earlier ones are acknowledged. */
  #firstHeld = 0;
  #lateWindows = LATE_WINDOWS.min;

  constructor(parts: GatewaysParts) {
    this.#parts = parts;
  }

  /** All rows before this time are acknowledged. */
  get pendingFrom(): number {
    return this.#timeOf(this.#firstHeld);
  }

  #timeOf(row: number): number {
    return this.#startMs + row * STEP_MS;
  }

  async step(): Promise<void> {
    const { journal, random } = this.#parts;
    const from = this.#rows;
    this.#rows = Math.floor((Date.now() - this.#startMs) / STEP_MS);
    await this.#insert(from, false);
    if ((await this.#writtenWindows()) < this.#lateWindows) return;
    await this.deliverBacklog();
    journal.count("late backlogs");
    this.#lateWindows = random.between(LATE_WINDOWS.min, LATE_WINDOWS.max);
  }

  async deliverBacklog(): Promise<void> {
    await this.#insert(this.#firstHeld, true);
    this.#firstHeld = this.#rows;
  }

  /** Counts the results that lack rows of the backlog. */
  #writtenWindows(): Promise<number> {
    const { session, journal } = this.#parts;
    return journal.retry("count the written windows", async () => {
      const sql = `SELECT v FROM root.sums.gateways.d0 WHERE time >= ${this.pendingFrom}`;
      return (await (await session.execute(sql)).toArray()).length;
    });
  }

  /** Inserts either the held or the punctual rows, from a row on. */
  async #insert(from: number, isHeld: boolean): Promise<void> {
    const { session, model, journal } = this.#parts;
    const numbers = Array.from({ length: this.#rows - from }, (_, i) => from + i);
    const tablets = Object.entries(HOLDS).flatMap(([name, holds]) => {
      const rows = numbers
        .filter((row) => holds(row) === isHeld)
        .map((row): TabletRow => ({ time: this.#timeOf(row), v: row + 0.25, s: isHeld ? "late" : "punctual" }));
      addRows(model, `${GATEWAYS}.${name}`, rows);
      for (const { time, v } of rows) {
        addToWindow(model, `root.sums.gateways.${name}.v`, time, v);
        addToWindow(model, `root.sums.chained.${name}.v`, time, v, LONG_WINDOW_MS);
      }
      return rows.length === 0 ? [] : [tabletOf(`${GATEWAYS}.${name}`, rows)];
    });
    if (tablets.length === 0) return;
    const what = `insert the ${isHeld ? "backlog" : "punctual rows"} of the gateways from ${this.#timeOf(from)}`;
    await journal.retry(what, () => session.insert(tablets));
    if (isHeld) journal.trace(what);
  }
}
