import { type ColumnBatch, columnAt, isPresent, type Point, type SeriesType, storedType } from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import { batchBytes } from "../columns.ts";
import { deviceOf } from "./devices.ts";
import { type ColumnFill, fillColumn, outermostPoint } from "./fill-column.ts";
import { isInterpolated } from "./lines.ts";

/** Returns the rule for this type, or else the rule for its stored type, or else the rule for all types. */
export function ruleFor<Rule extends Pick<ColumnFill, "type">>(
  rules: readonly Rule[],
  type: SeriesType,
): Rule | undefined {
  const ruleOf = (named: SeriesType | undefined) => rules.find((rule) => rule.type === named);
  return ruleOf(type) ?? ruleOf(storedType(type)) ?? ruleOf(undefined);
}

export type Side = "before" | "after";

/**
 * Finds the nearest non-null window on that side of the range for each wanted column. A column is wanted if it is null
 * in the outermost window on that side.
 */
export type ValuesOutside = (side: Side, wanted: readonly boolean[]) => Promise<readonly (Point | undefined)[]>;

export interface FillOptions {
  readonly types: readonly SeriesType[];
  /** One rule per column. A column without a rule is not filled. */
  readonly rules: readonly (ColumnFill | undefined)[];
  readonly descending: boolean;
  /** True if the first column is the device. Each device is then filled separately. */
  readonly byDevice: boolean;
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
  /** If undefined, fill values come only from rows of the result. */
  readonly outside: ((device: string) => ValuesOutside) | undefined;
}

/**
 * Fills nulls from earlier and later rows. If a rule needs a later value, rows are buffered until it arrives, within
 * the memory budget.
 */
export async function* fillRows(source: AsyncIterable<ColumnBatch>, options: FillOptions): AsyncGenerator<ColumnBatch> {
  const { byDevice, budget, pacer } = options;
  let filling: Filling | undefined;
  let device: string | undefined;
  for await (const batch of source) {
    if (batch.rows === 0) continue;
    const its = byDevice ? deviceOf(batch) : undefined;
    if (filling === undefined || its !== device) {
      if (filling !== undefined) yield* filling.end();
      device = its;
      filling = new Filling(options, device ?? "");
    }
    if (pacer.isDue) await pacer.pace();
    if (!filling.looksAhead) yield await filling.next(batch);
    else {
      budget.reserve(batchBytes(batch));
      filling.hold(batch);
      yield* filling.complete();
    }
  }
  if (filling !== undefined) yield* filling.end();
}

type Points = readonly (Point | undefined)[];

interface HeldBatch {
  readonly number: number;
  readonly batch: ColumnBatch;
  /** The first non-null point of each column that has a rule. */
  readonly firsts: Points;
}

/** Fills one stream of rows: those of one device, or of all series aligned by time. */
class Filling {
  /** True when a rule needs rows that come later. */
  readonly looksAhead: boolean;
  #held: HeldBatch[] = [];
  #batches = 0;
  /** Maps each column whose rule needs later rows to the number of the last batch in which it has a value. */
  readonly #lastWith: Map<number, number>;
  readonly #options: FillOptions;
  readonly #outside: ValuesOutside | undefined;
  /** The last point of each column in the rows already processed. Undefined before the first batch. */
  #behind: Points | undefined;

  constructor(options: FillOptions, device: string) {
    const { rules, descending, outside } = options;
    this.#options = options;
    this.#outside = outside?.(device);
    const looking = rules.flatMap((rule, at) =>
      rule !== undefined && rule.method !== "value" && (descending || rule.method !== "previous") ? [at] : [],
    );
    this.#lastWith = new Map(looking.map((at) => [at, -1]));
    this.looksAhead = looking.length > 0;
  }

  hold(batch: ColumnBatch): void {
    const number = this.#batches++;
    const firsts = this.#options.rules.map((rule, at) => rule && outermostPoint(batch, at, "first"));
    for (const at of this.#lastWith.keys()) if (firsts[at] !== undefined) this.#lastWith.set(at, number);
    this.#held.push({ number, batch, firsts });
  }

  /** Fills and yields the buffered batches that later rows can no longer affect. */
  async *complete(): AsyncGenerator<ColumnBatch> {
    const open = this.#held.findIndex((held) => !this.#isComplete(held));
    const count = open < 0 ? this.#held.length : open;
    if (count === 0) return;
    const first = this.#held.slice(0, count);
    this.#held = this.#held.slice(count);
    const ahead = this.#options.rules.map(
      (_, at) => this.#held.find(({ firsts }) => firsts[at] !== undefined)?.firsts[at],
    );
    yield* this.#filled(first, ahead);
  }

  #isComplete({ number, batch }: HeldBatch): boolean {
    for (const [at, lastWith] of this.#lastWith)
      if (lastWith <= number && !isPresent(columnAt(batch, at), batch.rows - 1)) return false;
    return true;
  }

  /** Fills one batch. `ahead` has the nearest points in the rows that follow it. */
  async next(batch: ColumnBatch, ahead: Points = []): Promise<ColumnBatch> {
    const { descending } = this.#options;
    const behind = this.#behind ?? (await this.#beyond(batch, "first"));
    const [before, after] = descending ? [ahead, behind] : [behind, ahead];
    const columns = this.#options.rules.map((rule, at) =>
      rule === undefined
        ? columnAt(batch, at)
        : fillColumn({ batch, descending }, at, this.#options.types[at] as SeriesType, rule, {
            before: before[at],
            after: after[at],
          }),
    );
    this.#behind = this.#options.rules.map((rule, at) => rule && (outermostPoint(batch, at, "last") ?? behind[at]));
    return { rows: batch.rows, times: batch.times, columns };
  }

  /** Fills and yields the remaining buffered batches. */
  async *end(): AsyncGenerator<ColumnBatch> {
    const last = this.#held.at(-1);
    if (last !== undefined) yield* this.#filled(this.#held, await this.#beyond(last.batch, "last"));
  }

  /** `beyond` has the nearest points that follow these batches. */
  async *#filled(held: readonly HeldBatch[], beyond: Points): AsyncGenerator<ColumnBatch> {
    const { budget, pacer, rules } = this.#options;
    let ahead = beyond;
    const aheadOf = held.toReversed().map(({ firsts }) => {
      const found = ahead;
      ahead = rules.map((rule, at) => rule && (firsts[at] ?? found[at]));
      return found;
    });
    for (const { batch } of held) {
      if (pacer.isDue) await pacer.pace();
      const filled = await this.next(batch, aheadOf.pop());
      budget.release(batchBytes(batch));
      yield filled;
    }
  }

  /** Fetches the nearest points beyond that end of the result, for the columns that need them. */
  async #beyond(batch: ColumnBatch, end: "first" | "last"): Promise<Points> {
    if (this.#outside === undefined) return [];
    const side = (end === "first") !== this.#options.descending ? "before" : "after";
    const row = end === "first" ? 0 : batch.rows - 1;
    const wanted = this.#options.rules.map((rule, at) => {
      if (rule === undefined || rule.method === "value") return false;
      const isUsed = rule.method === "previous" ? side === "before" : this.#usesBoth(rule, at);
      return isUsed && !isPresent(columnAt(batch, at), row);
    });
    return wanted.includes(true) ? await this.#outside(side, wanted) : [];
  }

  #usesBoth({ method }: ColumnFill, at: number): boolean {
    const type = this.#options.types[at];
    return method === "untilLast" || (type !== undefined && isInterpolated(type));
  }
}
