import { RingtideError } from "@ringtide/common";
import { SeriesType } from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import { compiledFor } from "../expressions/bind.ts";
import type { Program } from "../expressions/bound.ts";
import { type ChoiceCall, columnsIn, withoutChoices } from "../expressions/choice-calls.ts";
import { combinationsOf, countCombinations } from "../expressions/combinations.ts";
import { type NameStyle, nameOf } from "../expressions/name.ts";
import { programOf } from "../expressions/program.ts";
import type { ComputedItem, RowColumn } from "../model.ts";
import { COLUMN_BYTES } from "../series.ts";
import type { AskedRun } from "./asked-run.ts";
import { checkAlias } from "./columns.ts";

export interface ComputedColumn {
  readonly column: RowColumn;
  readonly program: Program;
  /** The places of the columns that it reads: of those of the rows, and behind them of those of calls. */
  readonly reads: readonly number[];
}

export interface ComputedColumns {
  readonly computed: readonly ComputedColumn[];
  /** Calls in them that need later rows. */
  readonly calls: readonly ChoiceCall[];
}

/** The columns of the items, in their order: one for each combination of the columns of an item's operands. */
export async function columnsOfItems(
  columns: readonly RowColumn[],
  items: readonly ComputedItem[],
  { budget, pacer, source }: AskedRun,
): Promise<ComputedColumns> {
  const read = columns.map((column, at): ReadColumn => ({ ...column, at }));
  const ofItems = Map.groupBy(read, ({ item }) => item);
  const calls: ChoiceCall[] = [];
  const computed: ComputedColumn[] = [];
  for (const [number, item] of items.entries()) {
    const lists = item.operands.map((operand) => ofItems.get(operand) ?? []);
    const count = countCombinations(lists);
    checkAlias(item.alias, count);
    reserveColumns(count, budget);
    for (const combination of inOrderOfPrefixes(lists)) {
      if (pacer.isDue) await pacer.pace();
      const made = computedColumn(item, number, combination, {
        firstPlace: read.length + calls.length,
        style: source.answers,
      });
      computed.push(made);
      calls.push(...made.calls);
    }
  }
  return { computed, calls };
}

/** Judges the number of columns before any of them is made. */
function reserveColumns(count: number, budget: MemoryBudget): void {
  if (count * COLUMN_BYTES > budget.maxBytes - budget.usedBytes) {
    throw new RingtideError(
      "QUERY_TOO_LARGE",
      `an expression stands for ${count} combinations of series: name fewer, or use ALIGN BY DEVICE`,
    );
  }
  budget.reserve(count * COLUMN_BYTES);
}

type ReadColumn = RowColumn & { readonly at: number };

export interface Combination {
  readonly operands: readonly ReadColumn[];
  /** The number of the combination of FROM paths. */
  readonly prefix: number;
}

/** FROM paths are combined first, then the series that each of them has. */
export function* inOrderOfPrefixes(lists: readonly (readonly ReadColumn[])[]): Generator<Combination> {
  const byPrefix = lists.map((list) => [...Map.groupBy(list, ({ prefix = 0 }) => prefix).values()]);
  let prefix = 0;
  for (const parts of combinationsOf(byPrefix)) {
    for (const operands of combinationsOf(parts)) yield { operands, prefix };
    prefix++;
  }
}

function computedColumn(
  { expression, alias, isHidden, typeIfMissing }: ComputedItem,
  item: number,
  { operands, prefix }: Combination,
  { firstPlace, style }: { readonly firstPlace: number; readonly style: NameStyle },
): ComputedColumn & { readonly calls: readonly ChoiceCall[] } {
  const typed = operands.map((operand) => {
    const isOther = operand.isMissing === true && typeIfMissing !== undefined;
    return isOther ? { ...operand, type: SeriesType[typeIfMissing] } : operand;
  });
  const compiled = compiledFor(expression, typed, (bound) => {
    const { rest, calls } = withoutChoices(bound, firstPlace);
    return { program: programOf(rest), reads: columnsIn(rest), calls, isMissing: rest.kind === "missing" };
  });
  const key = nameOf(
    expression,
    operands.map(({ name }) => name),
    style,
  );
  const isConstant = operands.length === 0;
  const { isMissing, ...computed } = compiled;
  const { type } = computed.program;
  const named = { name: alias ?? key, key, item, prefix, type, aggregate: undefined };
  return { column: { ...named, isHidden, isConstant, isMissing, operands }, ...computed };
}
