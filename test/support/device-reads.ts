/* Reads of one device of a replica by measurement names, which is shorter in tests than a `ScanRequest`. */

import type { DevicesRequest, EngineReader, ScanBatch, ScanRequest, StatisticsEntry } from "@ringtide/engine";
import { DataType, MAX_TIME, MIN_TIME, type Point, seriesTypeOf } from "@ringtide/tsfile";

interface DeviceRead extends Partial<Omit<ScanRequest, "devices" | "seriesOf" | "statistics">> {
  readonly device: string;
  readonly measurements: readonly string[];
}

function requestOf({ schema }: EngineReader, { device, measurements, ...options }: DeviceRead): DevicesRequest {
  const series = measurements.map((measurement) => ({
    measurement,
    type: seriesTypeOf(schema.find(device, measurement) ?? { type: DataType.DOUBLE }),
  }));
  const { signal } = new AbortController();
  return { devices: [device], seriesOf: () => series, range: { from: MIN_TIME, to: MAX_TIME }, signal, ...options };
}

export function scanDevice(reader: EngineReader, read: DeviceRead): AsyncGenerator<ScanBatch> {
  return reader.scan(requestOf(reader, read)) as AsyncGenerator<ScanBatch>;
}

export async function lastOfDevice(
  reader: EngineReader,
  device: string,
  measurements: readonly string[],
): Promise<(Point | undefined)[]> {
  const points = measurements.map((): Point | undefined => undefined);
  await reader.last(requestOf(reader, { device, measurements }), {
    point: (_, series, time, value) => {
      points[series] = { time, value };
    },
  });
  return points;
}

/** For each measurement, the statistics that a scan with one window returns, by time. Undefined if it also returns rows. */
export async function statisticsOfDevice(
  reader: EngineReader,
  read: DeviceRead,
): Promise<(StatisticsEntry[] | undefined)[]> {
  const found = read.measurements.map((): StatisticsEntry[] | undefined => []);
  const statistics = { takesSeries: () => true, takesSpan: () => true, isOneWindow: true };
  for await (const batch of reader.scan({ ...requestOf(reader, read), statistics })) {
    if (batch.kind === "statistics") for (const entry of batch.entries) found[entry.series]?.push(entry);
    else if (batch.series === undefined) found.fill(undefined);
    else found[batch.series] = undefined;
  }
  const startOf = ({ base, statistics }: StatisticsEntry) => base + BigInt(statistics.firstTime);
  return found.map((entries) => entries?.sort((a, b) => (startOf(a) < startOf(b) ? -1 : 1)));
}
