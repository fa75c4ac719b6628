import type { GroupNumber, PathPattern } from "@ringtide/common";
import { nearestTtlFinder, splitPath } from "@ringtide/common";
import type {
  DevicesRequest,
  EngineReader,
  LastVisitor,
  ScanBatch,
  ScannedSeries,
  ScanOutput,
  ScanRequest,
  SchemaView,
  Series,
  SeriesExtras,
  StatisticsEntry,
  TimeRange,
} from "@ringtide/engine";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import {
  bytesOf,
  type Column,
  columnFromValues,
  computeStatistics,
  type DataType,
  eraOf,
  hasBytes,
  MAX_TIME,
  type Point,
  seriesTypeOf,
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
  /** A device's id is its position plus 1. */
  readonly #devices: readonly string[];
  readonly #batchRows: number;
  readonly #byPath: ReadonlyMap<string, NaiveSeries>;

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
    this.#byPath = new Map(all.map((one) => [pathOf(one), one]));
    const byDevice = Map.groupBy(all, ({ device }) => device);
    this.#devices = Array.from(byDevice.keys()).reverse();
    const kinds = new Map<string, number>();
    const entries = new Map(
      this.#devices.map((device, at) => {
        const own = byDevice.get(device) ?? [];
        const key = JSON.stringify(own.map((one) => [one.measurement, seriesTypeOf(one)]));
        kinds.set(key, kinds.get(key) ?? kinds.size + 1);
        const aliasCount = own.filter(({ alias }) => alias !== undefined).length;
        return [device, { id: at + 1, kind: kinds.get(key) ?? 0, aliasCount }];
      }),
    );
    this.schema = {
      version: Symbol(),
      grownSince: () => undefined,
      changedSince: () => undefined,
      device: (path) => entries.get(path),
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

  /** Uses every freedom of the contract, so that a caller that relies on more fails. */
  async *scan(request: ScanRequest): AsyncGenerator<ScanOutput> {
    const { devices, seriesOf, signal, needsDevice } = request;
    this.openStreams++;
    try {
      signal.throwIfAborted();
      const dice = new Dice(this.#series.length + 31 * devices.length + this.#batchRows);
      const queues = Array.from(devices.keys())
        .flatMap((device) => this.#queuesOf(request, device, dice))
        .filter(({ length }) => length > 0);
      while (queues.length > 0) {
        signal.throwIfAborted();
        const runs = takeRuns(queues, request, dice).filter(({ device }) => needsDevice?.(device) !== false);
        const summarized = runs.filter((run) => takesStatistics(request, run) && dice.chance(0.7));
        const others = runs.filter((run) => !summarized.includes(run));
        if (summarized.length > 0)
          yield { kind: "statistics", entries: summarized.map((run) => statisticsOf(run, seriesOf(run.device))) };
        if (others[0] === undefined) continue;
        const batch = batchOf(others, seriesOf(others[0].device), () => devices.length > 1 && dice.chance(0.3));
        yield batch;
        if (devices.length > 1) overwrite(batch);
      }
    } finally {
      this.openStreams--;
    }
  }

  /** The runs of a device, next one last: one list for all its series, or one for each. */
  #queuesOf(request: ScanRequest, device: number, dice: Dice): Run[][] {
    const { statistics, descending = false, maxRows = Number.POSITIVE_INFINITY } = request;
    const all = this.#pointsOf(request, device, request.range.to);
    const queueOf = (columns: readonly Point[][], series: number | undefined): Run[] => {
      const rows = alignRows(columns, descending).slice(0, maxRows + dice.pick([0, 2]));
      const size = dice.pick([this.#batchRows, Math.ceil(this.#batchRows / 2)]);
      return parts(rows, size, ([time]) => time)
        .map((part) => ({ device, series, rows: part }))
        .reverse();
    };
    if (statistics === undefined || dice.chance(0.4)) return [queueOf(all, undefined)];
    return all.map((points, series) => queueOf([points], series));
  }

  async last(request: DevicesRequest, visitor: LastVisitor): Promise<void> {
    request.signal.throwIfAborted();
    for (let device = request.devices.length - 1; device >= 0; device--)
      for (const [series, points] of this.#pointsOf(request, device, MAX_TIME).entries()) {
        const point = points.at(-1);
        if (point !== undefined) visitor.point(device, series, point.time, point.value);
      }
  }

  #pointsOf({ devices, seriesOf, range, floors = [] }: DevicesRequest, at: number, to: bigint): Point[][] {
    const device = (devices instanceof Uint32Array ? this.#devices[(devices[at] as number) - 1] : devices[at]) ?? "";
    const floor = nearestTtlFinder(floors.map(({ path, from }) => [path, from]))(device);
    const from = floor !== undefined && floor > range.from ? floor : range.from;
    return seriesOf(at).map(({ measurement, type }) => {
      const series = this.#byPath.get(pathOf({ device, measurement }));
      return series !== undefined && seriesTypeOf(series) === type ? within(series.points, { from, to }) : [];
    });
  }
}

type Row = readonly [time: bigint, values: readonly (Value | undefined)[]];

/** Consecutive rows of a device in one era, with all its series or with one. */
interface Run {
  readonly device: number;
  readonly series: number | undefined;
  readonly rows: readonly Row[];
}

function alignRows(columns: readonly Point[][], descending: boolean): Row[] {
  const rows = new Map<bigint, (Value | undefined)[]>();
  for (const [column, points] of columns.entries())
    for (const { time, value } of points) {
      const row = rows.get(time) ?? [];
      row[column] = value;
      rows.set(time, row);
    }
  return [...rows].sort(([a], [b]) => (a < b !== descending ? -1 : 1));
}

const baseOf = ({ rows }: Run): bigint => eraOf((rows[0] as Row)[0]);

/** Takes the next runs of a few random devices that can share a batch. Removes the queues that become empty. */
function takeRuns(queues: Run[][], { seriesOf }: ScanRequest, dice: Dice): Run[] {
  const runs: Run[] = [];
  for (let tries = dice.pick([1, 3, 8]); tries > 0 && queues.length > 0; tries--) {
    const queue = dice.pick(queues);
    const run = queue.at(-1) as Run;
    const [first = run] = runs;
    const isAlike =
      seriesOf(run.device) === seriesOf(first.device) && run.series === first.series && baseOf(run) === baseOf(first);
    if (!isAlike || runs.some(({ device }) => device === run.device)) continue;
    runs.push(queue.pop() as Run);
    if (queue.length === 0) queues.splice(queues.indexOf(queue), 1);
  }
  return runs;
}

function takesStatistics({ statistics }: ScanRequest, run: Run): boolean {
  if (run.series === undefined || statistics?.takesSeries(run.device, run.series) !== true) return false;
  const base = baseOf(run);
  const offsetAt = (row: number) => Number((run.rows.at(row) as Row)[0] - base);
  return statistics.isOneWindow || statistics.takesSpan(base, offsetAt(0), offsetAt(-1));
}

function statisticsOf(run: Run, series: readonly ScannedSeries[]): StatisticsEntry {
  const { times, columns } = batchOf([run], series, () => false);
  const statistics = computeStatistics(columns[0] as Column, times);
  return { device: run.device, series: run.series as number, base: times.base, statistics };
}

/** Where `addsJunk` says so, a copy of a row precedes or follows a run. */
function batchOf(runs: readonly Run[], all: readonly ScannedSeries[], addsJunk: () => boolean): ScanBatch {
  const { series } = runs[0] as Run;
  const rows: Row[] = [];
  const from = new Uint32Array(runs.length);
  const to = new Uint32Array(runs.length);
  for (const [at, run] of runs.entries()) {
    if (addsJunk()) rows.push(run.rows.at(-1) as Row);
    from[at] = rows.length;
    for (const row of run.rows) rows.push(row);
    to[at] = rows.length;
    if (addsJunk()) rows.push(run.rows[0] as Row);
  }
  const own = series === undefined ? all : all.slice(series, series + 1);
  return {
    kind: "rows",
    rows: rows.length,
    times: timesFromBigints(rows.map(([time]) => time)),
    columns: own.map(({ type }, column) =>
      columnFromValues(
        type,
        rows.map(([, values]) => values[column]),
      ),
    ),
    runs: { count: runs.length, ids: Uint32Array.from(runs, ({ device }) => device), from, to },
    series,
  };
}

function overwrite({ times, columns, runs }: ScanBatch): void {
  for (const array of [times.offsets, runs.ids, runs.from, runs.to]) array.fill(0x55);
  for (const column of columns) {
    bytesOf(hasBytes(column) ? column.values.bytes : column.values).fill(0x55);
    column.present?.fill(0x55);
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
