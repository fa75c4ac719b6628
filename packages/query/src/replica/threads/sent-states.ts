import { ERA_SPAN } from "@ringtide/tsfile";
import type { Gathered } from "../../functions/aggregates.ts";
import type { WindowState } from "../../operators/windows.ts";

/**
 * The window summaries that a task returns. Cloning an object takes microseconds on the event loop, so summaries of plain
 * numbers are cells of one array. Each state is a list of windows that ends with END.
 */
export interface SentStates {
  readonly cells: Float64Array;
  readonly others: readonly Gathered[];
}

const END = -1;
/** In place of the count: the summary is the next one in `others`. */
const OTHER = -1;

export class StatesWriter {
  readonly #cells: number[] = [];
  readonly #others: Gathered[] = [];

  /** `firstWindow` is the position of the states' first window in the chunk of the receiver. */
  add(states: readonly WindowState[], firstWindow: number): void {
    for (const { summaries, takesStatistics } of states) {
      for (let window = 0; window < summaries.length; window++) {
        const gathered = summaries[window];
        if (gathered !== undefined) this.#add(firstWindow + window, gathered, takesStatistics);
      }
      this.#cells.push(END);
    }
  }

  #add(window: number, gathered: Gathered, hasOnlyStatistics: boolean): void {
    const { firstBase, lastBase } = gathered;
    const { count, firstTime, lastTime, first, last, min, max, sum, lost = 0 } = gathered.statistics;
    const areNumbers =
      typeof first === "number" && typeof last === "number" && typeof min !== "bigint" && typeof max !== "bigint";
    if (hasOnlyStatistics && areNumbers && firstBase === lastBase) {
      // NaN is never the least or the greatest value, so it can stand for none.
      const era = Number(firstBase / ERA_SPAN);
      this.#cells.push(
        window,
        count,
        era,
        firstTime,
        lastTime,
        first,
        last,
        min ?? Number.NaN,
        max ?? Number.NaN,
        sum,
        lost,
      );
      return;
    }
    this.#cells.push(window, OTHER);
    const statistics = { count, firstTime, lastTime, first, last, min, max, sum, lost };
    this.#others.push({ ...(!hasOnlyStatistics && gathered), firstBase, lastBase, statistics });
  }

  finish(): SentStates {
    return { cells: Float64Array.from(this.#cells), others: this.#others };
  }
}

export class StatesReader {
  readonly #sent: SentStates;
  #cell = 0;
  #other = 0;
  #era = 0;
  #base = 0n;

  constructor(sent: SentStates) {
    this.#sent = sent;
  }

  /** Appends what one call of `StatesWriter.add` has written to states of the same series. */
  addTo(states: readonly WindowState[]): void {
    for (const state of states)
      for (let window = this.#next(); window !== END; window = this.#next()) state.addLater(window, this.#summary());
  }

  #summary(): Gathered {
    const count = this.#next();
    if (count === OTHER) return this.#sent.others[this.#other++] as Gathered;
    const era = this.#next();
    if (era !== this.#era) [this.#era, this.#base] = [era, BigInt(era) * ERA_SPAN];
    const statistics = {
      count,
      firstTime: this.#next(),
      lastTime: this.#next(),
      first: this.#next(),
      last: this.#next(),
      min: this.#extreme(),
      max: this.#extreme(),
      sum: this.#next(),
      lost: this.#next(),
    };
    return { firstBase: this.#base, lastBase: this.#base, statistics };
  }

  #extreme(): number | undefined {
    const value = this.#next();
    return Number.isNaN(value) ? undefined : value;
  }

  #next(): number {
    return this.#sent.cells[this.#cell++] as number;
  }
}
