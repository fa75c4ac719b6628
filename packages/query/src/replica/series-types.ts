/* The replica's part in skipping series of unsuitable types. See `bind/mixed-types.ts`. */

import type { ReadMessage } from "@ringtide/common";
import type { ResolvedSeries } from "../model.ts";
import { compilePacedPredicate } from "../operators/filter.ts";
import { leafSeries } from "../plan/range.ts";
import { measurementKey } from "../resumed.ts";
import { byDevice, comparePaths, filtersEachDevice } from "../series.ts";
import type { DeviceKind } from "./device-kinds.ts";
import { findColumns } from "./pipeline/shapes.ts";
import { type ReplicaContext, seriesMessages, withFilterSeries } from "./resolve.ts";
import { deviceLists, type FoundDevices, findDevices } from "./selection.ts";

export async function* countTypes(context: ReplicaContext): AsyncGenerator<ReadMessage> {
  const devices = new Map<DeviceKind, number>();
  for await (const { kinds } of deviceLists(context, await findDevices(context)))
    for (const kind of kinds) devices.set(kind, (devices.get(kind) ?? 0) + 1);
  const counted = new Map<string, ResolvedSeries>();
  for (const [{ series }, count] of devices) {
    if (context.pacer.isDue) await context.pacer.pace();
    for (const one of series) {
      const key = measurementKey(one);
      const first = counted.get(key);
      counted.set(key, { ...(first ?? one), number: (first?.number ?? 0) + count });
    }
  }
  const sorted = Array.from(counted.values()).sort((a, b) => comparePaths(a.path, b.path));
  yield* seriesMessages(context, sorted);
}

/** If the coordinator can skip series, throws the type error that the predicate would otherwise cause among the rows. */
export async function checkFilterTypes(
  { fragment, reader, pacer }: ReplicaContext,
  read: FoundDevices | readonly ResolvedSeries[],
): Promise<void> {
  const { predicate, pathTags } = fragment;
  if (predicate === undefined || pathTags?.skipped === undefined) return;
  const compile = (series: readonly ResolvedSeries[]): void =>
    void compilePacedPredicate(predicate, findColumns(fragment, series), pacer);
  if (!("kinds" in read) && !filtersEachDevice(fragment)) return compile(read);
  const names = new Set(leafSeries(predicate).flat());
  const checked = new Set<string>();
  for (const part of "kinds" in read ? read.kinds : await byDevice(pacer, read)) {
    if (pacer.isDue) await pacer.pace();
    const all = "device" in part ? withFilterSeries(part, fragment, reader) : part.series;
    const filtered = all.filter(({ measurement }) => names.has(measurement));
    const key = filtered.map(measurementKey).join("\n");
    if (!checked.has(key)) compile(filtered);
    checked.add(key);
  }
}
