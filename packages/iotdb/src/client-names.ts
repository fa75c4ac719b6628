import type { ResultSet } from "@ringtide/query";
import { type Statement, type Syntax, spelledName, spellingsIn } from "@ringtide/sql";
import { type Column, type ColumnBatch, columnFromValues, DataType, type Value, valuesIn } from "@ringtide/tsfile";

/** Matches the columns whose cells contain paths or names, in every release. */
const PATH_COLUMNS = /^(?:time ?series|devices?|storage group|database|child ?(?:paths|nodes)|paths|column)$/i;

function pathColumnsOf(statement: Statement, { columns }: ResultSet): readonly number[] {
  if (statement.kind === "select") return statement.last || statement.alignByDevice ? [0] : [];
  // All columns except the number of points.
  if (statement.kind === "selectInto") return [...columns.keys()].slice(0, -1);
  // Check the type, because COUNT uses the same names for numeric columns.
  return columns.flatMap(({ name, type }, i) => (type === DataType.TEXT && PATH_COLUMNS.test(name) ? i : []));
}

/** Spells the names in a result as the client's dialect does, in column headers and in cells. */
export class ClientNames {
  readonly columns: ResultSet["columns"];
  readonly #syntax: Syntax;
  readonly #pathColumns: readonly number[];
  /** Aliases are shown as they were typed. */
  readonly #aliases: ReadonlySet<unknown>;
  readonly #spellings: ReadonlyMap<string, string> | undefined;

  constructor(statement: Statement, result: ResultSet, syntax: Syntax, sql = "") {
    this.#syntax = syntax;
    this.#spellings = syntax.namesKeepQuotes && sql.includes('"') ? spellingsIn(sql) : undefined;
    this.#aliases = new Set(statement.kind === "select" ? statement.items.map(({ alias }) => alias) : []);
    this.#pathColumns = syntax.hasBackQuotes ? pathColumnsOf(statement, result) : [];
    this.columns = result.columns.map((column) => ({ ...column, name: this.#spell(column.name) }));
  }

  #spell(name: string): string {
    return this.#aliases.has(name) ? name : spelledName(name, this.#syntax, this.#spellings);
  }

  inCells(batch: ColumnBatch): ColumnBatch {
    if (this.#pathColumns.length === 0) return batch;
    const columns = batch.columns.map((column, i) => (this.#pathColumns.includes(i) ? this.#spellAll(column) : column));
    return { rows: batch.rows, times: batch.times, columns };
  }

  #spellAll(column: Column): Column {
    const names = valuesIn(column);
    let spelled: Value | null = null;
    const all = names.map((name, row) => {
      // The rows of a device are adjacent.
      if (name !== names[row - 1]) spelled = typeof name === "string" ? this.#spell(name) : name;
      return spelled;
    });
    return all.every((name, row) => name === names[row]) ? column : columnFromValues(DataType.TEXT, all);
  }
}
