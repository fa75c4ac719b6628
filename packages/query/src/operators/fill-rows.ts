import {
  type ColumnBatch,
  columnAt,
  DataType,
  isPresent,
  type Point,
  type SeriesType,
  storedType,
} from "@ringtide/tsfile";
import type { MemoryBudget, QueryPacer } from "../budget.ts";
import { batchBytes } from "../columns.ts";
import type { RowColumn, Rows } from "../model.ts";
import { mapBatches, type PartitionedBatch, partitioned, segmentsOf, startOf, withColumns } from "../partitions.ts";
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
  readonly budget: MemoryBudget;
  readonly pacer: QueryPacer;
  /** If undefined, fill values come only from rows of the result. */
  readonly outside: ((partition: string) => ValuesOutside) | undefined;
}

/**
 * Fills the nulls of each partition. If a rule needs a later value, rows are buffered until it arrives, within the memory
 * budget.
 */
export function fillRows(batches: AsyncGenerator<ColumnBatch>, options: FillOptions): AsyncGenerator<ColumnBatch> {
  const rules = options.rules.filter((rule) => rule !== undefined);
  if (rules.length === 0) return batches;
  if (rules.some(({ method }) => method !== "value")) return fillFromRows(batches, options);
  return mapBatches(batches, (batch) => fillBatch(partitioned(batch), options, [], []));
}

async function* fillFromRows(batches: AsyncIterable<ColumnBatch>, options: FillOptions): AsyncGenerator<ColumnBatch> {
  const { outside, pacer } = options;
  let filling: Filling | undefined;
  for await (const input of batches) {
    if (input.rows === 0) continue;
    const batch = partitioned(input);
    const looksOutside = (at: number) =>
      columnsToLookUp(batch, startOf(batch, at), sideOf("first", options), options).includes(true) ||
      columnsToLookUp(batch, (batch.ends[at] as number) - 1, sideOf("last", options), options).includes(true);
    for (const { rows, isComplete } of segmentsOf(batch, filling?.partition, outside && looksOutside)) {
      if (pacer.isDue) await pacer.pace();
      const partition = rows.partitions[0] as string;
      if (filling !== undefined && filling.partition !== partition) {
        yield* filling.end();
        filling = undefined;
      }
      if (isComplete) {
        yield fillBatch(rows, options, [], []);
        continue;
      }
      filling ??= new Filling(options, partition);
      if (filling.looksAhead) yield* filling.buffer(rows);
      else yield await filling.next(rows);
    }
  }
  if (filling?.looksAhead === true) yield* filling.end();
}

type Points = readonly (Point | undefined)[];

/** `behind` and `ahead` have the nearest points in the rows that precede and follow the batch. */
function fillBatch(
  batch: PartitionedBatch,
  { rules, types, descending }: FillOptions,
  behind: Points,
  ahead: Points,
): ColumnBatch {
  const before = descending ? ahead : behind;
  const after = descending ? behind : ahead;
  const columns = rules.map((rule, at) => {
    if (rule === undefined) return columnAt(batch, at);
    return fillColumn({ batch, descending }, at, types[at] as SeriesType, rule, {
      before: before[at],
      after: after[at],
    });
  });
  return withColumns(batch, columns);
}

function sideOf(end: "first" | "last", { descending }: FillOptions): Side {
  return (end === "first") !== descending ? "before" : "after";
}

/** Returns true for each column that needs a value from outside the range. `row` is a partition's outermost one. */
function columnsToLookUp(
  batch: ColumnBatch,
  row: number,
  side: Side,
  { rules, types }: FillOptions,
): readonly boolean[] {
  return rules.map((rule, at) => {
    if (rule === undefined || rule.method === "value" || isPresent(columnAt(batch, at), row)) return false;
    if (rule.method === "previous") return side === "before";
    return rule.method === "untilLast" || isInterpolated(types[at] as SeriesType);
  });
}

interface BufferedBatch {
  readonly number: number;
  readonly batch: PartitionedBatch;
  /** The first non-null point of each column that has a rule. */
  readonly firsts: Points;
}

/** Fills one partition that may span batches. */
class Filling {
  readonly partition: string;
  /** True when a rule needs rows that come later. */
  readonly looksAhead: boolean;
  #buffered: BufferedBatch[] = [];
  #batches = 0;
  /** Maps each column whose rule needs later rows to the number of the last batch in which it has a value. */
  readonly #lastWith: Map<number, number>;
  readonly #options: FillOptions;
  /** The last point of each column in the rows already processed. Undefined before the first batch. */
  #behind: Points | undefined;

  constructor(options: FillOptions, partition: string) {
    const { rules, descending } = options;
    this.#options = options;
    this.partition = partition;
    const looking = rules.flatMap((rule, at) =>
      rule !== undefined && rule.method !== "value" && (descending || rule.method !== "previous") ? [at] : [],
    );
    this.#lastWith = new Map(looking.map((at) => [at, -1]));
    this.looksAhead = looking.length > 0;
  }

  /** Buffers a batch, and then fills and yields those that later rows can no longer affect. */
  async *buffer(batch: PartitionedBatch): AsyncGenerator<ColumnBatch> {
    this.#options.budget.reserve(batchBytes(batch));
    const number = this.#batches++;
    const firsts = this.#options.rules.map((rule, at) => rule && outermostPoint(batch, at, "first"));
    for (const at of this.#lastWith.keys()) if (firsts[at] !== undefined) this.#lastWith.set(at, number);
    this.#buffered.push({ number, batch, firsts });
    const open = this.#buffered.findIndex((buffered) => !this.#isComplete(buffered));
    const count = open < 0 ? this.#buffered.length : open;
    if (count === 0) return;
    const first = this.#buffered.slice(0, count);
    this.#buffered = this.#buffered.slice(count);
    const ahead = this.#options.rules.map(
      (_, at) => this.#buffered.find(({ firsts }) => firsts[at] !== undefined)?.firsts[at],
    );
    yield* this.#filled(first, ahead);
  }

  #isComplete({ number, batch }: BufferedBatch): boolean {
    for (const [at, lastWith] of this.#lastWith)
      if (lastWith <= number && !isPresent(columnAt(batch, at), batch.rows - 1)) return false;
    return true;
  }

  /** Fills one batch. `ahead` has the nearest points in the rows that follow it. */
  async next(batch: PartitionedBatch, ahead: Points = []): Promise<ColumnBatch> {
    const behind = this.#behind ?? (await this.#beyond(batch, "first"));
    this.#behind = this.#options.rules.map((rule, at) => rule && (outermostPoint(batch, at, "last") ?? behind[at]));
    return fillBatch(batch, this.#options, behind, ahead);
  }

  /** Fills and yields the remaining buffered batches. */
  async *end(): AsyncGenerator<ColumnBatch> {
    const last = this.#buffered.at(-1);
    if (last !== undefined) yield* this.#filled(this.#buffered, await this.#beyond(last.batch, "last"));
  }

  /** `beyond` has the nearest points that follow these batches. */
  async *#filled(buffered: readonly BufferedBatch[], beyond: Points): AsyncGenerator<ColumnBatch> {
    const { budget, pacer, rules } = this.#options;
    let ahead = beyond;
    const aheadOf = buffered.toReversed().map(({ firsts }) => {
      const found = ahead;
      ahead = rules.map((rule, at) => rule && (firsts[at] ?? found[at]));
      return found;
    });
    for (const { batch } of buffered) {
      if (pacer.isDue) await pacer.pace();
      const filled = await this.next(batch, aheadOf.pop());
      budget.release(batchBytes(batch));
      yield filled;
    }
  }

  /** Fetches the nearest points beyond that end of the result, for the columns that need them. */
  async #beyond(batch: ColumnBatch, end: "first" | "last"): Promise<Points> {
    const { outside } = this.#options;
    if (outside === undefined) return [];
    const side = sideOf(end, this.#options);
    const wanted = columnsToLookUp(batch, end === "first" ? 0 : batch.rows - 1, side, this.#options);
    return wanted.includes(true) ? await outside(this.partition)(side, wanted) : [];
  }
}

const ZERO: ColumnFill = {
  type: DataType.INT64,
  method: "value",
  value: { kind: "integer", value: 0n },
  before: undefined,
  after: undefined,
};

/** Replaces the nulls of counts with 0. */
export function zeroCounts({ columns, batches }: Rows, { budget, pacer }: Pick<FillOptions, "budget" | "pacer">): Rows {
  const rules = columns.map(({ aggregate }) => (aggregate?.startsWith("count") === true ? ZERO : undefined));
  const types = columns.map(({ type }) => type);
  return {
    columns: withConstantsDefined(columns, rules),
    batches: fillRows(batches, { types, rules, descending: false, outside: undefined, budget, pacer }),
  };
}

/** Clears `isMissing` of the columns that a constant fills. */
export function withConstantsDefined(columns: readonly RowColumn[], rules: FillOptions["rules"]): readonly RowColumn[] {
  return columns.map((column, at) => (rules[at]?.method === "value" ? { ...column, isMissing: false } : column));
}
