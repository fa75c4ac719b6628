import type { GroupNumber, PathPattern } from "@ringtide/common";
import { splitPath } from "@ringtide/common";
import type {
  DevicesRequest,
  DeviceVisitor,
  EngineReader,
  PieceRequest,
  ScanRequest,
  SchemaView,
  Series,
  SeriesExtras,
  SeriesPiece,
  StatisticsRequest,
  TimeRange,
} from "@ringtide/engine";
import {
  type ColumnBatch,
  columnFromValues,
  computeStatistics,
  type DataType,
  eraOf,
  type Point,
  timesFromBigints,
  type Value,
} from "@ringtide/tsfile";

/** One series with its points in order of time. */
export interface NaiveSeries extends SeriesExtras {
  /** The same for all series of a device. */
  readonly isAligned?: boolean;
  readonly device: string;
  readonly measurement: string;
  readonly type: DataType;
  readonly points: readonly Point[];
}

/** A replica in its simplest form: sorted arrays of points, returned in batches of a few rows. */
export class NaiveReader implements EngineReader {
  readonly group: GroupNumber;
  readonly appliedIndex = 1;
  readonly schema: SchemaView;
  /** The streams that are still open. No query may leak one. */
  openStreams = 0;
  readonly #series: readonly (NaiveSeries & Series)[];
  readonly #batchRows: number;

  /** Leaves every device to the caller. The tests with real engines cover the scans. */
  async scanDevices({ devices }: DevicesRequest, visitor: Pick<DeviceVisitor, "skipped">): Promise<void> {
    for (const at of devices.keys()) visitor.skipped(at);
  }

  readonly lastOfDevices = this.scanDevices;

  hold(): () => void {
    this.openStreams++;
    return () => this.openStreams--;
  }

  constructor(group: GroupNumber, series: readonly NaiveSeries[], batchRows: number) {
    this.group = group;
    this.#batchRows = batchRows;
    this.#series = series
      .map((one, at) => ({
        ...one,
        tags: one.tags && new Map([...one.tags].sort(([a], [b]) => (a < b ? -1 : 1))),
        id: at + 1,
        encoding: "PLAIN",
        compression: "SNAPPY",
      }))
      .sort((a, b) => (pathOf(a) < pathOf(b) ? -1 : 1));
    const all = this.#series;
    this.schema = {
      version: Symbol(),
      grownSince: () => undefined,
      seriesCount: all.length,
      deviceCount: new Set(all.map((one) => one.device)).size,
      find: (device, measurement) => all.find((one) => one.device === device && one.measurement === measurement),
      hasAliases: all.some(({ alias }) => alias !== undefined),
      hasStoredTags: all.some(({ tags }) => tags !== undefined),
      findByAlias: (device, alias) => all.find((one) => one.device === device && one.alias === alias),
      factsOf: (device) => {
        const own = all.filter((one) => one.device === device);
        const template = own.find((one) => one.template !== undefined)?.template;
        return own[0] && { isAligned: own[0].isAligned === true, template };
      },
      matchTag: (pattern, options, { key, value, isPart }) =>
        Array.from(this.schema.match(pattern, options)).filter(({ tags }) =>
          isPart ? tags?.get(key)?.includes(value) : tags?.get(key) === value,
        ),
      ofDevice: (device) => all.filter((one) => one.device === device),
      match: (pattern: PathPattern, { prefix }) =>
        all.filter((one) => {
          const nodes = splitPath(pathOf(one));
          return prefix ? pattern.matchesPrefixOf(nodes) : pattern.matches(nodes);
        }),
      matchDevices: (pattern: PathPattern) =>
        [...new Set(all.map((one) => one.device))]
          .filter((device) => pattern.matchesPrefixOf(splitPath(device)))
          .sort((a, b) => (`${a}.` < `${b}.` ? -1 : 1)),
    };
  }

  async *scan(request: ScanRequest): AsyncGenerator<ColumnBatch> {
    this.openStreams++;
    try {
      const series = request.measurements.map((name) => this.#find(request.device, name));
      const rows = new Map<bigint, (Value | undefined)[]>();
      series.forEach((one, column) => {
        for (const { time, value } of within(one.points, request.range)) {
          const row = rows.get(time) ?? series.map(() => undefined);
          row[column] = value;
          rows.set(time, row);
        }
      });
      const sorted = [...rows].sort(([a], [b]) => (a < b !== request.descending ? -1 : 1));
      for (const part of parts(sorted, this.#batchRows, ([time]) => time)) {
        request.signal.throwIfAborted();
        yield {
          rows: part.length,
          times: timesFromBigints(part.map(([time]) => time)),
          columns: series.map((one, column) =>
            columnFromValues(
              one.type,
              part.map(([, values]) => values[column]),
            ),
          ),
        };
      }
    } finally {
      this.openStreams--;
    }
  }

  async *pieces(request: PieceRequest): AsyncGenerator<SeriesPiece> {
    const series = this.#find(request.device, request.measurement);
    const points = within(series.points, request.range);
    for (const part of parts(points, this.#batchRows, (point) => point.time)) {
      const times = timesFromBigints(part.map((point) => point.time));
      const column = columnFromValues(
        series.type,
        part.map((point) => point.value),
      );
      const [first] = part;
      const last = part.at(-1);
      if (first !== undefined && last !== undefined && request.useStatistics?.(first.time, last.time) === true) {
        yield { kind: "statistics", base: times.base, statistics: computeStatistics(column, times) };
      } else yield { kind: "points", batch: { rows: part.length, times, columns: [column] } };
    }
  }

  /** There are no statistics: all points are read. */
  async statistics({ measurements }: StatisticsRequest) {
    return measurements.map(() => undefined);
  }

  async last(device: string, measurements: readonly string[]): Promise<(Point | undefined)[]> {
    return measurements.map((measurement) => this.#find(device, measurement).points.at(-1));
  }

  #find(device: string, measurement: string): NaiveSeries {
    const series = this.#series.find((one) => one.device === device && one.measurement === measurement);
    if (series === undefined) throw new Error(`no series ${device}.${measurement}`);
    return series;
  }
}

export function pathOf(series: { readonly device: string; readonly measurement: string }): string {
  return `${series.device}.${series.measurement}`;
}

function within(points: readonly Point[], range: TimeRange): Point[] {
  return points.filter(({ time }) => time >= range.from && time <= range.to);
}

/** Runs of at most `size` items within one era. */
function parts<T>(items: readonly T[], size: number, timeOf: (item: T) => bigint): T[][] {
  const out: T[][] = [];
  for (const item of items) {
    const part = out.at(-1);
    const [first] = part ?? [];
    if (
      part !== undefined &&
      first !== undefined &&
      part.length < size &&
      eraOf(timeOf(first)) === eraOf(timeOf(item))
    ) {
      part.push(item);
    } else out.push([item]);
  }
  return out;
}
