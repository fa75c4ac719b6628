/*
 * Rows that are aligned by time belong to several devices. This finds the rows of each match (see
 * `expressions/matches.ts`): those in which it has a point and passes the condition. Its expressions see no others.
 */

import { type Column, type ColumnBatch, columnAt, DataType, emptyColumn, takeColumn, takeRows } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { projectColumns, spreadColumn } from "../columns.ts";
import type { Program, ProgramRun } from "../expressions/bound.ts";
import { hasSeveralMatches, MatchIndex, matchKey } from "../expressions/matches.ts";
import { INTERVAL_ITEM } from "../held-model.ts";
import { type ComputeStep, FILTER_ITEM, type Match, type MatchFilter } from "../model.ts";
import { filterPartitions, type PartitionedBatch, partitioned, withColumns } from "../partitions.ts";
import type { Work } from "../work.ts";
import { programInput } from "./choices.ts";
import {
  type ComputedMask,
  compilePacedPredicate,
  type FilterColumn,
  mergeMask,
  type PacedMask,
  rowsWithValues,
  trueRows,
} from "./filter.ts";
import type { ReadColumn } from "./held/combinations.ts";
import { Parts } from "./parts.ts";

/**
 * Held values also pass a condition in the rows of other devices, and in those that only begin an interval.
 * `ownOrInterval` omits the rows of other devices that have no length.
 */
export type RowKind = "own" | "ownOrInterval" | "passing";

export type RowFilter = (batches: AsyncIterable<ColumnBatch>) => AsyncGenerator<PartitionedBatch>;

/** What decides the rows of one match. */
interface MatchTest {
  readonly match: Match | undefined;
  /** The position of the BOOLEAN column for each kind of rows that an expression is limited to. */
  readonly flags: Partial<Record<RowKind, number>>;
}

interface CompiledTest extends MatchTest {
  /** A position in the distinct conditions. */
  readonly condition: number | undefined;
  readonly predicate: PacedMask | undefined;
  /** If set, a row passes only if one of these columns has a value. */
  readonly selected: readonly number[] | undefined;
  /** If set, a row is the match's own only if one of these columns has a value. */
  readonly points: readonly number[] | undefined;
}

interface RowConditions {
  /** Returns the step's condition for a match. Matches with the same condition get the same function. */
  readonly conditionOf: ((match: Match | undefined) => Promise<ComputedMask>) | undefined;
  readonly filter: MatchFilter | undefined;
}

/** Drops the rows that belong to no match, and adds the flags of the others after the input columns. */
export class MatchRows {
  readonly hasSeveralMatches: boolean;
  readonly #inputs: readonly ReadColumn[];
  readonly #step: ComputeStep;
  readonly #pacer: QueryPacer;
  readonly #tests = new Map<string, MatchTest>();
  #flagCount = 0;

  constructor(inputs: readonly ReadColumn[], step: ComputeStep, pacer: QueryPacer) {
    this.hasSeveralMatches = hasSeveralMatches(inputs);
    this.#inputs = inputs;
    this.#step = step;
    this.#pacer = pacer;
  }

  get flagCount(): number {
    return this.#flagCount;
  }

  /** Keeps the rows of this match. */
  add(match: Match | undefined): MatchTest {
    const key = matchKey(match);
    const test = this.#tests.get(key) ?? { match, flags: {} };
    this.#tests.set(key, test);
    return test;
  }

  /** Returns the position of the column that is true in these rows. */
  flagsOf(match: Match, kind: RowKind): number {
    const { flags } = this.add(match);
    flags[kind] ??= this.#inputs.length + this.#flagCount++;
    return flags[kind];
  }

  /** Returns undefined if all columns see all rows. Throws if a condition does not suit the types of a match. */
  async compile({ conditionOf, filter }: RowConditions): Promise<RowFilter | undefined> {
    const { items, condition, needsSelectedValue, needsValue, ofPoints } = this.#step;
    // Held values would also show in the rows of a device that has no column.
    const dropsOtherDevices = needsValue && ofPoints === true && this.#inputs.some(isHeld);
    if (conditionOf === undefined && filter === undefined && this.#flagCount === 0 && !dropsOtherDevices)
      return undefined;
    if (this.#tests.size === 0) this.add(undefined);
    const read = new Set(items.flatMap(({ operands }, item) => (item === condition ? [] : operands)));
    const index = new MatchIndex(this.#inputs);
    const conditions = new Map<ComputedMask, number>();
    const tests: CompiledTest[] = [];
    for (const test of this.#tests.values()) {
      if (this.#pacer.isDue) await this.#pacer.pace();
      const own = index.agreeingWith(test.match);
      const evaluate = await conditionOf?.(test.match);
      if (evaluate !== undefined && !conditions.has(evaluate)) conditions.set(evaluate, conditions.size);
      const series = own.filter(({ item }) => item >= 0);
      tests.push({
        ...test,
        condition: evaluate && conditions.get(evaluate),
        predicate: filter && predicateMask(filter, own, this.#pacer),
        selected: needsSelectedValue === true ? own.flatMap(({ item, at }) => (read.has(item) ? at : [])) : undefined,
        points: ofPoints === true && this.hasSeveralMatches ? series.map((one) => one.pointsAt ?? one.at) : undefined,
      });
    }
    return (batches) => this.#rows(batches, tests, [...conditions.keys()]);
  }

  async *#rows(
    batches: AsyncIterable<ColumnBatch>,
    tests: readonly CompiledTest[],
    conditions: readonly ComputedMask[],
  ): AsyncGenerator<PartitionedBatch> {
    const parts = new Parts(this.#pacer);
    for await (const input of batches) {
      let batch = partitioned(input);
      if (batch.rows > 0) {
        const rows = programInput(batch, this.#step);
        const holds = conditions.length === 0 ? [] : await parts.columns(rows, (part) => evaluateAll(conditions, part));
        batch = await this.#withFlags(batch, tests, holds);
      }
      if (batch.partitions.length > 0) yield batch;
    }
  }

  /** `holds` has the result of each condition. */
  async #withFlags(
    batch: PartitionedBatch,
    tests: readonly CompiledTest[],
    holds: readonly Column[],
  ): Promise<PartitionedBatch> {
    const hasIntervals = this.#step.items.some(({ isOnlyAtPoints }) => isOnlyAtPoints !== undefined);
    const intervals = this.#inputs.find(({ item }) => item === INTERVAL_ITEM);
    const kept = new Uint8Array(batch.rows);
    const columns = this.#flagCount === 0 ? [] : [...batch.columns];
    for (const { flags, condition, predicate, selected, points } of tests) {
      if (this.#pacer.isDue) await this.#pacer.pace();
      const passing = selected === undefined ? new Uint8Array(batch.rows).fill(1) : rowsWithValues(batch, selected);
      if (condition !== undefined) mergeMask("and", passing, (holds[condition] as Column).values as Uint8Array);
      if (predicate !== undefined && passing.includes(1)) {
        const mask = predicate(batch);
        mergeMask("and", passing, mask instanceof Uint8Array ? mask : await mask);
      }
      const own = points === undefined ? passing : rowsWithValues(batch, points);
      if (own !== passing) mergeMask("and", own, passing);
      mergeMask("or", kept, hasIntervals ? passing : own);
      if (flags.own !== undefined) columns[flags.own] = flagColumn(own);
      if (flags.passing !== undefined) columns[flags.passing] = flagColumn(passing);
      if (flags.ownOrInterval === undefined) continue;
      const rows = passing.slice();
      mergeMask("and", rows, columnAt(batch, (intervals as ReadColumn).at).values as Uint8Array);
      mergeMask("or", rows, own);
      columns[flags.ownOrInterval] = flagColumn(rows);
    }
    return filterPartitions(this.#flagCount === 0 ? batch : partitioned(withColumns(batch, columns)), kept);
  }
}

export function isHeld({ pointsAt }: ReadColumn): boolean {
  return pointsAt !== undefined;
}

function flagColumn(values: Uint8Array): Column {
  return { type: DataType.BOOLEAN, values, present: undefined };
}

function* evaluateAll(conditions: readonly ComputedMask[], batch: ColumnBatch): Work<readonly Column[]> {
  const columns: Column[] = [];
  for (const evaluate of conditions) {
    columns.push(flagColumn(yield* evaluate(batch)));
    if (columns.length < conditions.length) yield;
  }
  return columns;
}

/** The predicate gets only the match's columns, because its cost may grow with those of a batch. */
function predicateMask({ predicate }: MatchFilter, own: readonly ReadColumn[], pacer: QueryPacer): PacedMask {
  const tested = own.filter(({ item }) => item === FILTER_ITEM);
  const byName = Map.groupBy(tested.entries(), ([, { name }]) => name);
  const find = (name: string): readonly FilterColumn[] =>
    (byName.get(name) ?? []).map(([index, { type, key }]) => ({ index, type, name: key }));
  const evaluate = compilePacedPredicate(predicate, find, pacer);
  const places = tested.map(({ at }) => at);
  return (batch) => evaluate(projectColumns(batch, places));
}

/**
 * Returns a program that is null where the column at `flags` is not true. It does not evaluate those rows, on which it
 * might fail. `reads` has the columns that it needs.
 */
export function onlyInRows(program: Program, flags: number, reads: readonly number[]): Program {
  return { type: program.type, begin: () => runInRows.bind(undefined, program, program.begin(), flags, reads) };
}

function* runInRows(
  { type }: Program,
  run: ProgramRun,
  flags: number,
  reads: readonly number[],
  batch: ColumnBatch,
): Work<Column> {
  const mask = trueRows(columnAt(batch, flags), batch.rows);
  if (!mask.includes(1)) return emptyColumn(type, batch.rows);
  if (!mask.includes(0)) return yield* run(batch);
  const all = new Uint32Array(mask.length);
  let count = 0;
  for (let row = 0; row < mask.length; row++) {
    all[count] = row;
    count += mask[row] as number;
  }
  const rows = all.subarray(0, count);
  const columns: Column[] = [];
  for (const at of reads) columns[at] ??= takeColumn(columnAt(batch, at), rows);
  const { times } = takeRows({ rows: batch.rows, times: batch.times, columns: [] }, rows);
  return spreadColumn(yield* run({ rows: count, times, columns }), new Int32Array(rows), batch.rows);
}
