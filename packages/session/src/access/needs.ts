/* Required privileges. Those that are checked only before a statement starts are in its entry; see `statements/`. */

import { PathPattern, type PathPrivilege, type Privilege } from "@ringtide/common";
import { type QueryStatement, readPaths } from "@ringtide/query";
import {
  fixedTargets,
  hasKeyedTargets,
  hasPlaceholder,
  originalOf,
  type PathText,
  type SelectIntoStatement,
  type SelectStatement,
  type Statement,
  setIntoOf,
} from "@ringtide/sql";

/** A privilege that a call needs. If `path` has wildcards, everything that it matches must be allowed. */
export type Need = NeedOfAll | NeedOfSome;

interface NeedOfAll {
  readonly privilege: Privilege;
  readonly path?: string;
  readonly isList?: false;
}

/** A listing needs the privilege on only part of what its path matches, and omits the rest. */
interface NeedOfSome {
  readonly privilege: "READ_TIMESERIES";
  readonly path: string;
  readonly isList: true;
}

export type StatementOf<Kind, Each = Statement> = Each extends { readonly kind: infer Known }
  ? Kind extends Known
    ? Each
    : never
  : never;

export const EVERYTHING = "root";

export function on(privilege: PathPrivilege, paths: readonly string[]): readonly Need[] {
  return paths.map((path) => ({ privilege, path }));
}

export function textsOf(paths: readonly PathText[]): readonly string[] {
  return paths.map(({ text }) => text);
}

export function lists(paths: readonly string[]): readonly Need[] {
  return paths.map((path) => ({ privilege: "READ_TIMESERIES", path, isList: true }));
}

/** The needs of a query are checked before it runs, and then watched. No parameter changes them. */
const NEEDS_OF_TREE = new WeakMap<SelectStatement, readonly Need[]>();

function reads(statement: SelectStatement): readonly Need[] {
  const original = originalOf(statement);
  const known = NEEDS_OF_TREE.get(original);
  if (known !== undefined) return known;
  const needs = readPaths(original).flatMap((path) =>
    new PathPattern(path).isExact ? on("READ_TIMESERIES", [path]) : lists([path]),
  );
  NEEDS_OF_TREE.set(original, needs);
  return needs;
}

export function needsToQuery(statement: QueryStatement): readonly Need[] {
  if (statement.kind === "select") return reads(statement);
  if (statement.kind === "explain") return reads(statement.select);
  if (statement.kind === "explainDeletion") return lists(textsOf(statement.deletion.paths));
  if (statement.kind === "summary") return lists(statement.databases);
  return lists([statement.path?.text ?? EVERYTHING]);
}

export function needsToCopy({ select, into, asLines }: SelectIntoStatement): readonly Need[] {
  if (!hasKeyedTargets(select)) return [...reads(select), ...on("INSERT_TIMESERIES", fixedTargets(into))];
  // The data decides the tags of the targets, so the user must be allowed to write any of them.
  const { parent } = setIntoOf({ select, into });
  const isFixed = asLines !== undefined || !parent.some(hasPlaceholder);
  return [...reads(select), ...on("INSERT_TIMESERIES", isFixed ? [parent.join(".")] : [])];
}

/** A deletion by tag also needs DELETE_TIMESERIES, on the part that the user may read; see `tags/tag-deletions.ts`. */
export function needsToDelete({
  paths,
  tagCondition,
}: StatementOf<"deleteData" | "deleteTimeseries">): readonly Need[] {
  return tagCondition === undefined ? on("DELETE_TIMESERIES", textsOf(paths)) : lists(textsOf(paths));
}

export function needsToAlter({ path }: StatementOf<"alterDevice" | "widenTimeseries">): readonly Need[] {
  return on("ALTER_TIMESERIES", [path]);
}

export function needsToListPrivileges({ grantee, name }: StatementOf<"listPrivileges">, user: string): readonly Need[] {
  if (grantee === "role") return [{ privilege: "LIST_ROLE" }];
  return name === user ? [] : [{ privilege: "LIST_USER" }];
}
