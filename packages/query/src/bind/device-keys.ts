/* Keeps the devices of a tag set apart, where a function or an outer query needs the rows of each. */

import { PATH_TAG } from "@ringtide/sql";
import type { BoundSelect } from "../bound-select.ts";
import { aggregatesOf, perSeriesPartOf } from "../plan/outer-query.ts";

/** Divides the tag sets or tag groups of a query by device. */
export function withDeviceKey(select: BoundSelect): BoundSelect {
  const partitionBy = [...select.partitionBy, { by: "device" } as const];
  return { ...select, shape: "sets", partitionBy };
}

/** Keeps the devices of a subquery's tag sets apart if the outer query needs that, and if the rows remain the same. */
export function subqueryFor(outer: BoundSelect, inner: BoundSelect): BoundSelect {
  const { shape, input, limit, offset, columnLimit, columnOffset, orderBy } = inner;
  const needsDevices = outer.shape === "sets" && outer.partitionBy.some(({ by }) => by !== "tag");
  if (shape !== "sets" || input.of === "subquery") return inner;
  if (!needsDevices && perSeriesPartOf(outer) === undefined) return inner;
  const isLimited = (limit ?? columnLimit ?? columnOffset ?? orderBy) !== undefined || offset > 0;
  if (isLimited || aggregatesOf(inner).length > 0) return inner;
  if (needsDevices) return withDeviceKey(inner);
  return { ...inner, partitionBy: [...inner.partitionBy, { by: "tag", key: PATH_TAG }] };
}
