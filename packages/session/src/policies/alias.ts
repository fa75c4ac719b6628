/*
 * After `CREATE DATABASE x WITH NAME raw`, release 0.4.0 wrote to `root.x`, and later releases write to `root.x/raw`. So that
 * the programs of both work, a statement that would find nothing at `root.x` applies to `root.x/raw`.
 */
import { isPrefixPath } from "@ringtide/common";
import type { ResultSet } from "@ringtide/query";
import type { PathText, Statement } from "@ringtide/sql";
import { columnAt, columnFromValues, DataType, valuesIn } from "@ringtide/tsfile";
import { mapped } from "../dialects/shows.ts";

export interface Alias {
  /** The path of the database. */
  readonly path: string;
  /** The path of the policy. */
  readonly target: string;
}

/** The first two names of a path as it was typed. */
const TYPED_DATABASE = /^root\.(?:`(?:[^`]|``)*`|"(?:[^"]|"")*"|[^.]+)/i;
/** The columns whose values are paths, in all dialects. */
const PATH_COLUMN = /^(?:devices?|timeseries|storage group|database|child ?paths|column)$/i;

export function isWithin(path: string, pattern: string): boolean {
  return isPrefixPath(path, pattern.replace(/!$/, ""));
}

function moved(pattern: string, from: string, to: string): string {
  return isWithin(from, pattern) ? to + pattern.slice(from.length) : pattern;
}

/** Copies a syntax tree with other paths. The targets of INTO are no `PathText`s, and so stay as they are. */
function withPaths<Tree>(tree: Tree, change: (path: PathText) => PathText): Tree {
  if (Array.isArray(tree)) return tree.map((child: unknown) => withPaths(child, change)) as Tree;
  if (typeof tree !== "object" || tree === null || Object.getPrototypeOf(tree) !== Object.prototype) return tree;
  if ("text" in tree && "place" in tree && !("kind" in tree || "isTag" in tree))
    return change(tree as PathText) as Tree;
  return Object.fromEntries(Object.entries(tree).map(([key, child]) => [key, withPaths(child, change)])) as Tree;
}

export function aliasedStatement(statement: Statement, { path, target }: Alias): Statement {
  if (statement.kind === "flush")
    return { ...statement, storageGroups: statement.storageGroups.map((group) => moved(group, path, target)) };
  if ("path" in statement && typeof statement.path === "string")
    return { ...statement, path: moved(statement.path, path, target) } as Statement;
  return withPaths(statement, (one) => ({ ...one, text: moved(one.text, path, target) }));
}

/** Alerts and continuous queries are stored as text, which must keep its meaning whatever series exist later. */
export function aliasedText(statement: Statement, sql: string, { path, target }: Alias): string {
  const lengthsByOffset = new Map<number, number>();
  withPaths(statement, (one) => {
    if (isWithin(path, one.text)) lengthsByOffset.set(one.place.offset, one.place.length);
    return one;
  });
  let text = sql;
  for (const [offset, length] of [...lengthsByOffset].sort(([a], [b]) => b - a)) {
    const typed = text.slice(offset, offset + length).replace(TYPED_DATABASE, () => target);
    text = text.slice(0, offset) + typed + text.slice(offset + length);
  }
  return text;
}

/** Shows the paths of a result as the statement has spelled them. */
export function aliasedRows(rows: ResultSet, statement: Statement, { path, target }: Alias): ResultSet {
  const hasPaths = rows.columns.map(({ name, type }, at) => {
    // The other columns of a SELECT have the user's values.
    const isName = statement.kind !== "select" || (at === 0 && (statement.last || statement.alignByDevice));
    return isName && type === DataType.TEXT && PATH_COLUMN.test(name);
  });
  const columns = rows.columns.map((column) => ({ ...column, name: column.name.split(`${target}.`).join(`${path}.`) }));
  if (!hasPaths.includes(true)) return { ...rows, columns };
  const batches = mapped(rows.batches, (batch) => ({
    ...batch,
    columns: hasPaths.map((isPath, at) => {
      const column = columnAt(batch, at);
      if (!isPath) return column;
      const paths = valuesIn(column).map((value) => (value === null ? null : moved(String(value), target, path)));
      return columnFromValues(DataType.TEXT, paths);
    }),
  }));
  return { ...rows, columns, batches };
}
