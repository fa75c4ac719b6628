import { seriesTypeOf, timeAt } from "@ringtide/tsfile";
import type { EngineReader, ScannedSeries, TimeRange } from "../api.ts";
import type { Match } from "../schema/matched-series.ts";

/** Returns the time of the first point that each device has in the range and in its matched series, if there is one. */
export async function firstPoints(
  scan: EngineReader["scan"],
  matched: readonly Match[],
  range: TimeRange,
  signal: AbortSignal,
): Promise<readonly (bigint | undefined)[]> {
  // Devices are read together only if they have the same array.
  const shared = new Map<string, readonly ScannedSeries[]>();
  const series = matched.map(({ device, ids }) => {
    const own = device.series().filter(({ id }) => ids.has(id));
    const scanned = own.map((one) => ({ measurement: one.measurement, type: seriesTypeOf(one) }));
    const key = JSON.stringify(scanned);
    if (!shared.has(key)) shared.set(key, scanned);
    return shared.get(key) as readonly ScannedSeries[];
  });
  const times = matched.map((): bigint | undefined => undefined);
  const positions = Array.from(matched.keys()).filter((at) => series[at]?.length !== 0);
  if (positions.length === 0) return times;
  const batches = scan({
    devices: Uint32Array.from(positions, (at) => (matched[at] as Match).device.id),
    seriesOf: (device) => series[positions[device] as number] as readonly ScannedSeries[],
    range,
    maxRows: 1,
    needsDevice: (device) => times[positions[device] as number] === undefined,
    signal,
  });
  for await (const batch of batches) {
    if (batch.kind !== "rows") continue;
    const { runs } = batch;
    for (let run = 0; run < runs.count; run++)
      times[positions[runs.ids[run] as number] as number] ??= timeAt(batch.times, runs.from[run] as number);
    if (positions.length === 1) break;
  }
  return times;
}
