import { RingtideError } from "@ringtide/common";
import { SeriesType } from "@ringtide/tsfile";
import type { MemoryBudget } from "../budget.ts";
import { compiledFor } from "../expressions/bind.ts";
import type { Program } from "../expressions/bound.ts";
import { type ChoiceCall, columnsIn, withoutChoices } from "../expressions/choice-calls.ts";
import { combinationsOf, countCombinations } from "../expressions/combinations.ts";
import { type NameStyle, nameOf } from "../expressions/name.ts";
import { programOf } from "../expressions/program.ts";
import type { ComputedItem, RowColumn, Source } from "../model.ts";
import { COLUMN_BYTES } from "../series.ts";
import type { AskedRun } from "./asked-run.ts";
import { checkAlias } from "./columns.ts";

export interface ComputedColumn {
  readonly column: RowColumn;
  readonly program: Program;
  /** The indexes of the columns that it reads. The columns of choice calls are numbered after the input columns. */
  readonly reads: readonly number[];
}

export interface ComputedColumns {
  readonly computed: readonly ComputedColumn[];
  /** The calls in these columns that depend on other rows. */
  readonly calls: readonly ChoiceCall[];
}

/** Compiles the items in order, with one column per combination of an item's operand columns. */
export async function columnsOfItems(
  columns: readonly RowColumn[],
  items: readonly ComputedItem[],
  { budget, pacer, source }: Pick<AskedRun, "budget" | "pacer"> & { readonly source: Pick<Source, "answers"> },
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

/** Checks the number of columns against the budget before any is created. */
function reserveColumns(count: number, budget: MemoryBudget): void {
  if (count * COLUMN_BYTES > budget.maxBytes - budget.usedBytes) {
    throw new RingtideError(
      "QUERY_TOO_LARGE",
      `an expression stands for ${count} combinations of series: select fewer series, or use ALIGN BY DEVICE`,
    );
  }
  budget.reserve(count * COLUMN_BYTES);
}

type ReadColumn = RowColumn & { readonly at: number };

export interface Combination {
  readonly operands: readonly ReadColumn[];
  /** The index of the combination of FROM paths. */
  readonly prefix: number;
}

/** Yields the operand combinations, ordered first by FROM paths and then by the series within them. */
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
    // A function of a missing series is missing too, and as a condition it must be BOOLEAN.
    const isCondition = bound.kind === "missing" && typeIfMissing === "BOOLEAN";
    const { rest, calls } = withoutChoices(isCondition ? { ...bound, type: SeriesType.BOOLEAN } : bound, firstPlace);
    return { program: programOf(rest), reads: columnsIn(rest), calls, isMissing: rest.kind === "missing" };
  });
  const key = nameOf(
    expression,
    operands.map(({ name }) => name),
    style,
  );
  const { isMissing, ...computed } = compiled;
  const { type } = computed.program;
  const named = { name: alias ?? key, key, item, prefix, type, aggregate: undefined };
  return { column: { ...named, isHidden, isMissing, operands }, ...computed };
}
