import { nameOfNode } from "@ringtide/common";
import {
  DEVICE_KEY,
  type Expression,
  isDevice,
  LEVEL_KEY,
  LEVEL_TAG,
  PATH_TAG,
  type SelectStatement,
} from "@ringtide/sql";

/** Returns the names of the Device or tag columns that precede the items of a result. */
export function keyNamesOf({ subquery, alignByDevice, alignByTags, groupByTags }: SelectStatement): readonly string[] {
  return subquery?.keys ?? alignByTags?.keys ?? groupByTags ?? (alignByDevice ? [DEVICE_KEY] : []);
}

/** Returns the name of the Device or tag column that a sort key refers to, if it does. */
export function keyNamedBy(expression: Expression, select: SelectStatement): string | undefined {
  if (expression.kind !== "series") return undefined;
  const keys = keyNamesOf(select);
  if (keys.includes(DEVICE_KEY) && isDevice(expression)) return "device";
  return keys.find((key) => key === nameOfNode(expression.path.text));
}

/** Returns the key by which replicas find the values of a key column. */
export function replicaKeyOf(name: string, { pathKeys }: Pick<SelectStatement, "pathKeys">): string {
  if (name === LEVEL_KEY && pathKeys?.levels !== undefined) return `${LEVEL_TAG}${pathKeys.levels.join()}`;
  return name === DEVICE_KEY && pathKeys?.hasDevice === true ? PATH_TAG : name;
}

/** Divides the tag sets of a statement by device. */
export function withDeviceKey(select: SelectStatement): SelectStatement {
  const { groupByTags, ...rest } = select;
  const keys = [...keyNamesOf(select), DEVICE_KEY];
  return { ...rest, alignByTags: { keys }, pathKeys: { levels: select.pathKeys?.levels, hasDevice: true } };
}
