import { nameOfNode } from "@ringtide/common";
import { DEVICE_KEY, type Expression, isDevice, LEVEL_KEY, LEVEL_TAG, PATH_TAG } from "@ringtide/sql";
import { type BoundSelect, isPartitionedByDevice, keyNamesOf, partitionLevelsOf } from "../bound-select.ts";

/** Returns the name of the Device or tag column that a sort key refers to, if it does. */
export function keyNamedBy(expression: Expression, select: BoundSelect): string | undefined {
  if (expression.kind !== "series") return undefined;
  const keys = keyNamesOf(select);
  if (keys.includes(DEVICE_KEY) && isDevice(expression)) return "device";
  return keys.find((key) => key === nameOfNode(expression.path.text));
}

/** Returns the key by which replicas find the values of a key column. */
export function replicaKeyOf(name: string, select: BoundSelect): string {
  const levels = name === LEVEL_KEY ? partitionLevelsOf(select) : undefined;
  if (levels !== undefined) return `${LEVEL_TAG}${levels.join()}`;
  return name === DEVICE_KEY && isPartitionedByDevice(select) ? PATH_TAG : name;
}
