import { nameOfNode } from "@ringtide/common";
import { type Expression, isDevice, type SelectStatement } from "@ringtide/sql";

/** Returns the names of the Device or tag columns that precede the items of a result. */
export function keyNamesOf({ subquery, alignByDevice, alignByTags, groupByTags }: SelectStatement): readonly string[] {
  return subquery?.keys ?? alignByTags?.keys ?? groupByTags ?? (alignByDevice ? ["Device"] : []);
}

/** Returns the name of the Device or tag column that a sort key refers to, if it does. */
export function keyNamedBy(expression: Expression, select: SelectStatement): string | undefined {
  if (expression.kind !== "series") return undefined;
  const keys = keyNamesOf(select);
  if (keys.includes("Device") && isDevice(expression)) return "device";
  return keys.find((key) => key === nameOfNode(expression.path.text));
}
