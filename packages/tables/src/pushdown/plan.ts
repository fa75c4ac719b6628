/*
 * Plans what the cluster filters and aggregates for each mention of a table. The plan comes from the syntax tree, because
 * DuckDB's EXPLAIN prints aliases in place of column names, and exclusive bounds as inclusive ones.
 */

import type { Scan, Table, TableColumn } from "../base/tables.ts";
import type { Expression, QueryNode, SelectNode, TableRef } from "../syntax/tree.ts";
import { AggregateAnalysis, mergesRows, NotPushed } from "./aggregates.ts";
import { allExpressions, CLOCK_KEYWORD, Constants, type Evaluate, isPerRow } from "./expressions.ts";
import { FilterAnalysis, NO_PRUNING } from "./filters.ts";
import { precedingLatest } from "./latest.ts";
import { rewriteAggregates } from "./partials.ts";
import { itemsOf, Scope } from "./scope.ts";
import { WindowChoice } from "./windows.ts";

export interface ScanPlan {
  /** The table's columns, followed by the partial aggregates. */
  readonly columns: readonly TableColumn[];
  readonly scan: Omit<Scan, "columns">;
  /** For EXPLAIN: why the scan reads all rows. */
  readonly reason?: string;
}

/** Beyond this, the rows that a scan reads ahead no longer matter. */
const MAX_LIMIT = 1_000_000;

export function fullScan(table: Table): ScanPlan {
  return { columns: table.columns, scan: NO_PRUNING };
}

/** Rewrites the aggregates of the tree in place. The statement must be valid. */
export async function planScans(
  root: QueryNode,
  tables: ReadonlyMap<TableRef, Table>,
  evaluate: Evaluate,
  timeZone: string,
): Promise<Map<TableRef, ScanPlan>> {
  const plans = new Map([...tables].map(([mention, table]) => [mention, fullScan(table)]));
  // A column named "current_date" would be mistaken for a constant.
  const columnNames = [...tables.values()].flatMap((table) => table.columns.map((column) => column.name));
  const aliases = allExpressions(root).map((expression) => expression.alias);
  if ([...columnNames, ...aliases].some((name) => CLOCK_KEYWORD.test(name))) return plans;

  const scope = new Scope(root, tables);
  const constants = new Constants(evaluate);
  const prunings = await new FilterAnalysis(scope, constants).run();
  for (const block of scope.blocks) {
    let canAggregate = mergesRows(block);
    for (const mention of itemsOf(block.from_table)) {
      const table = tables.get(mention);
      if (table?.kind !== "series") continue;
      const limit = mention === block.from_table ? await limitOf(block, constants) : undefined;
      const plan = { columns: table.columns, scan: { ...(prunings.get(mention) ?? NO_PRUNING), limit } };
      plans.set(mention, plan);
      const preceding = canAggregate ? undefined : await precedingLatest(block, mention, table, scope, constants);
      if (!canAggregate && !preceding) continue;
      const isTime = (expression: Expression): boolean => scope.originOf(expression, mention)?.column.role === "time";
      const window = new WindowChoice(isTime, constants, plan.scan.range, timeZone);
      const analysis = new AggregateAnalysis(scope, block, mention, window);
      try {
        const { calls, isLatest } = await (preceding ? analysis.checkPerDevice(preceding) : analysis.run());
        const scan = { ...plan.scan, isLatest };
        plans.set(mention, { ...plan, scan });
        if (calls === undefined) continue;
        const { columns, partials } = rewriteAggregates(block, table, calls);
        plans.set(mention, { columns, scan: { ...scan, aggregation: { ...window.result, partials } } });
        canAggregate = calls.size === 0;
      } catch (error) {
        if (!(error instanceof NotPushed)) throw error;
        const subject = preceding ? "Last values are not used" : "Aggregates are not pushed down";
        plans.set(mention, { ...plan, reason: `${subject}: ${error.message}` });
      }
    }
  }
  return plans;
}

/** LIMIT plus OFFSET, if each row of FROM becomes one row of the result, regardless of the others. */
async function limitOf(block: SelectNode, constants: Constants): Promise<number | undefined> {
  const [first] = block.modifiers;
  const dropsRows = block.where_clause || block.having || block.qualify || block.sample || block.from_table.sample;
  const isGrouped = block.group_sets.length > 0 || block.aggregate_handling !== "STANDARD_HANDLING";
  if (first?.limit_type !== "ROW_COUNT" || !first.limit || dropsRows || isGrouped || !isPerRow(block.select_list))
    return undefined;
  const limit = await constants.integer(first.limit);
  const offset = first.offset ? await constants.integer(first.offset) : 0n;
  return limit && offset !== undefined && limit + offset <= MAX_LIMIT ? Number(limit + offset) : undefined;
}
