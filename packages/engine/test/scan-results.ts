import { type Column, computeStatistics, type Point, sliceBatch } from "@ringtide/tsfile";
import type { EngineReader } from "../src/api.ts";
import { CACHED_LAST_DEVICES } from "../src/reading/reader.ts";
import type { DevicesRequest, ScanRequest, StatisticsEntry, StatisticsUse } from "../src/scans.ts";
import { rowsOf } from "./support/blocks.ts";

export const ANY_STATISTICS: StatisticsUse = { takesSeries: () => true, takesSpan: () => true, isOneWindow: false };

/** What a scan has returned for one device. */
export interface ScannedDevice {
  readonly rows: ReturnType<typeof rowsOf>;
  /** For a scan with `statistics`: those that it has returned, and those of its rows. */
  readonly stored: StatisticsEntry[];
  readonly computed: StatisticsEntry[];
}

/** By position in the request. `afterBatch` runs while the scan is suspended. */
export async function scanned(
  engine: EngineReader,
  request: ScanRequest,
  afterBatch?: () => Promise<void>,
): Promise<ScannedDevice[]> {
  const found = Array.from(request.devices.keys(), (): ScannedDevice => ({ rows: [], stored: [], computed: [] }));
  for await (const batch of engine.scan(request)) {
    if (batch.kind === "statistics") for (const entry of batch.entries) found[entry.device]?.stored.push(entry);
    else
      for (const [run, device] of batch.runs.ids.entries()) {
        const own = sliceBatch(batch, batch.runs.from[run] as number, batch.runs.to[run] as number);
        const entryOf = (column: Column, at: number): StatisticsEntry => ({
          device,
          series: batch.series ?? at,
          base: batch.times.base,
          statistics: computeStatistics(column, own.times),
        });
        if (request.statistics === undefined) found[device]?.rows.push(...rowsOf([own]));
        else found[device]?.computed.push(...own.columns.map(entryOf));
      }
    await afterBatch?.();
  }
  return found;
}

/** The last points by device and series. It adds missing devices, so that the engine uses its search for fleets. */
export async function lastOf(engine: EngineReader, request: DevicesRequest): Promise<Point[][]> {
  const found = Array.from(request.devices.keys(), (): Point[] => []);
  const devices = [
    ...(request.devices as readonly string[]),
    ...new Array<string>(CACHED_LAST_DEVICES).fill("root.sg.missing"),
  ];
  const seriesOf = (at: number) => (at < found.length ? request.seriesOf(at) : []);
  await engine.last(
    { ...request, devices, seriesOf },
    {
      point: (device, series, time, value) => {
        (found[device] as Point[])[series] = { time, value };
      },
    },
  );
  return found;
}
