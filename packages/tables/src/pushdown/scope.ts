/* Traces column references to the tables that they read. */

import type { Table, TableColumn } from "../base/tables.ts";
import { type Expression, type QueryNode, type SelectNode, type TableRef, walk } from "../syntax/tree.ts";
import { allExpressions, functionName } from "./expressions.ts";

export interface Origin {
  /** The item of FROM that provides the column: the mention itself, or a subquery around it. */
  readonly item: TableRef;
  readonly mention: TableRef;
  readonly index: number;
  readonly column: TableColumn;
}

/** DuckDB ignores the case of ASCII letters only. */
export function sameName(a: string, b: string): boolean {
  const lower = (name: string): string => name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  return a.length === b.length && lower(a) === lower(b);
}

export function itemName(item: TableRef): string {
  return item.alias || (item.type === "BASE_TABLE" ? item.table_name : "");
}

export function itemsOf(from: TableRef): TableRef[] {
  return from.type === "JOIN" ? [...itemsOf(from.left), ...itemsOf(from.right)] : [from];
}

export function joinsOf(from: TableRef): TableRef<"JOIN">[] {
  return from.type === "JOIN" ? [from, ...joinsOf(from.left), ...joinsOf(from.right)] : [];
}

/** The parts of a query block that can refer to its FROM. */
export function clausesOf(block: SelectNode): unknown[] {
  return [block.select_list, block.where_clause, block.group_expressions, block.having, block.qualify, block.modifiers];
}

/** Whether two rows match regardless of all other rows. */
export function isPlainJoin(join: TableRef<"JOIN">): boolean {
  return ["REGULAR", "CROSS"].includes(join.ref_type) && !join.sample && !join.alias;
}

export function isAsofJoin(join: TableRef<"JOIN">): boolean {
  return join.ref_type === "ASOF" && ["INNER", "LEFT"].includes(join.join_type) && !join.sample && !join.alias;
}

export class Scope {
  readonly blocks = new Set<SelectNode>();
  readonly #tables: ReadonlyMap<TableRef, Table>;

  constructor(root: QueryNode, tables: ReadonlyMap<TableRef, Table>) {
    this.#tables = tables;
    walk(root, {
      query: (query) => {
        if (query.type === "SELECT_NODE") this.blocks.add(query);
      },
    });
  }

  /** Undefined unless the expression is a column, and a condition on it can be applied to its table instead. */
  originOf(expression: Expression, from: TableRef): Origin | undefined {
    return expression.class === "COLUMN_REF" ? this.resolve(expression.column_names, from) : undefined;
  }

  resolve(names: readonly string[], from: TableRef): Origin | undefined {
    if (from.type === "JOIN") return this.#resolveInJoin(names, from);
    const [name = "", qualifier, schema] = names.toReversed();
    const table = this.#tables.get(from);
    if (from.sample || from.column_name_alias?.length) return undefined;
    if (qualifier !== undefined && !sameName(qualifier, itemName(from))) return undefined;
    if (schema !== undefined && !sameName(schema, table?.schema ?? "")) return undefined;
    if (table) {
      const index = table.columns.findIndex((column) => sameName(column.name, name));
      const column = table.columns[index];
      return column && { item: from, mention: from, index, column };
    }
    const query = from.type === "SUBQUERY" ? from.subquery.node : undefined;
    const origin = query?.type === "SELECT_NODE" && passesFilters(query) ? this.#resolveOutput(name, query) : undefined;
    return origin && { ...origin, item: from };
  }

  #resolveInJoin(names: readonly string[], join: TableRef<"JOIN">): Origin | undefined {
    const merges = (other: TableRef<"JOIN">): boolean =>
      names.length === 1 && other.using_columns.some((name) => sameName(name, names.join()));
    if (!isPlainJoin(join) && !isAsofJoin(join)) return undefined;
    if (["SEMI", "ANTI"].includes(join.join_type)) return this.resolve(names, join.left);
    if (!["INNER", "LEFT", "RIGHT", "FULL"].includes(join.join_type)) return undefined;
    if (merges(join)) {
      return join.join_type === "FULL"
        ? undefined
        : this.resolve(names, join.join_type === "RIGHT" ? join.right : join.left);
    }
    // A column of USING hides others of its name. Otherwise, DuckDB rejects a name that both sides have.
    const left = joinsOf(join.right).some(merges) ? undefined : this.resolve(names, join.left);
    return left || isAsofJoin(join) || joinsOf(join.left).some(merges) ? left : this.resolve(names, join.right);
  }

  #resolveOutput(name: string, block: SelectNode): Origin | undefined {
    // DuckDB renames the second of two columns `x` to `x_1`.
    if (/_\d+$/.test(name) && block.select_list.length > 1) return undefined;
    for (const output of block.select_list) {
      if (output.class === "STAR") {
        // EXCLUDE, REPLACE, RENAME and COLUMNS change what the names mean.
        const options = Object.values<unknown>({ ...output });
        if (options.some((option) => (Array.isArray(option) ? option.length > 0 : option === true))) break;
        if (output.relation_name) return this.resolve([output.relation_name, name], block.from_table);
        const origin = this.resolve([name], block.from_table);
        return origin?.item === itemsOf(block.from_table)[0] ? origin : undefined;
      }
      const outputName = output.alias || (output.class === "COLUMN_REF" ? output.column_names.at(-1) : "");
      if (sameName(outputName ?? "", name)) return this.originOf(output, block.from_table);
      if (allExpressions(output).some((part) => part.class === "STAR" || functionName(part) === "unnest")) break;
    }
    return undefined;
  }
}

/** Whether removing input rows by the value of a selected column leaves the other results unchanged. */
function passesFilters(block: SelectNode): boolean {
  const keepsRows = block.modifiers.every(
    (modifier) => modifier.type === "ORDER_MODIFIER" || modifier.distinct_on_targets?.length === 0,
  );
  const hasWindow = allExpressions(clausesOf(block)).some((expression) => expression.class === "WINDOW");
  return keepsRows && !hasWindow && !block.sample && block.group_sets.length <= 1;
}
