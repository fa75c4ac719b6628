import { hasWildcard, isWildcard, PathPattern, tagOfNode } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { DeletionStatement, Expression, PathText, Place, Statement } from "../ast/ast.ts";
import { mapSeries, seriesIn, timeLimitOf } from "../ast/expressions.ts";
import { nodesOfTarget } from "../ast/targets.ts";
import { placeOf } from "../grammar/operand.ts";
import { quote, refuse } from "../grammar/tokens.ts";
import type { Syntax } from "../syntax.ts";
import { timeRangeOf } from "./create.ts";
import { splitByTags } from "./tag-conditions.ts";

const MIXED =
  "DELETE can join conditions on tags to other conditions only with AND: add parentheses, or use several statements";

/** Builds DELETE FROM or DELETE TIMESERIES. `place` is the position of the condition. */
export function buildDeletion(
  kind: "deleteData" | "deleteTimeseries",
  paths: readonly PathText[],
  condition: Expression | undefined,
  place: Place,
  { deletesRows }: Syntax,
): DeletionStatement {
  const series = seriesIn(condition).find(({ isTag }) => isTag !== true);
  const takesRows = deletesRows && kind === "deleteData";
  if (series !== undefined && !takesRows)
    refuse(
      series.place,
      `${deletesRows ? "DELETE TIMESERIES can only filter by" : "DELETE can only filter by time and"} tags, not by values. A condition on a tag is written TAGS(key) = 'value'`,
    );
  const { where, ...tags } = condition === undefined ? { where: undefined } : splitByTags(condition, MIXED);
  if (takesRows && where !== undefined && !isOneRange(where)) {
    const rowCondition = mapSeries(where, (path) => asMeasurement(path, paths));
    return { kind, paths, ...tags, from: undefined, to: undefined, rowCondition };
  }
  if (kind === "deleteData") return { kind, paths, ...tags, ...timeRangeOf(where, place) };
  if (where !== undefined)
    refuse(place, "DELETE TIMESERIES can only filter by tags. Use DELETE FROM to delete a time range");
  return { kind, paths, ...tags };
}

function isOneRange(condition: Expression): boolean {
  if (condition.kind === "call" && condition.function === "and") return condition.inputs.every(isOneRange);
  const limit = timeLimitOf(condition);
  return limit !== undefined && limit.comparison !== "!=";
}

/** A full path is allowed only where it cannot be mistaken for a reference series of several devices. */
function asMeasurement({ text, place }: PathText, paths: readonly PathText[]): PathText {
  const nodes = nodesOfTarget(text);
  const isOnlySeries = nodes[0] === "root" && paths.every((path) => path.text === text);
  if (hasWildcard(text) || (nodes.length > 1 && !isOnlySeries))
    refuse(place, `DELETE tests each device's own series: replace ${quote(text)} with the name of one measurement`);
  return { text: nodes.at(-1) as string, place };
}

export function isDeletion(statement: Statement): statement is DeletionStatement {
  return ["deleteData", "deleteTimeseries", "deleteStorageGroup"].includes(statement.kind);
}

export function explainedDeletion(deletion: Statement, explain: IToken, analyze: IToken | undefined): Statement {
  if (!isDeletion(deletion))
    return refuse(placeOf(explain), "EXPLAIN takes SELECT, DELETE FROM, DELETE TIMESERIES or DROP DATABASE");
  if (analyze !== undefined) refuse(placeOf(analyze), "EXPLAIN never runs a deletion: remove ANALYZE");
  return { kind: "explainDeletion", deletion };
}

export function tagConditionOf(deletion: DeletionStatement): Expression | undefined {
  return deletion.kind === "deleteStorageGroup" ? undefined : deletion.tagCondition;
}

/** Warns of a path such as `root.db.m.**.app:a`, which misses the devices whose first tag is `app`. */
export function notesOnTagNodes({ paths }: DeletionStatement): readonly string[] {
  for (const { text } of paths) {
    const { nodes, exactPrefix } = new PathPattern(text);
    for (const node of nodes.slice(exactPrefix.length)) {
      const tag = isWildcard(node) ? undefined : tagOfNode(node);
      if (tag === undefined) continue;
      const [key, value] = tag.map((part) => `'${part.replaceAll("'", "''")}'`);
      return [
        `a wildcard matches at least one node, so the path can miss devices with the tag ${node}. To match all of them, remove that node and add WHERE TAGS(${key}) = ${value}`,
      ];
    }
  }
  return [];
}
