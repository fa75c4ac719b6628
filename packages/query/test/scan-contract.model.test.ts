/* The contract of `EngineReader.scan` and `last`, for the engine, its tasks, and the simple reader of the other tests. */

import { assert, Pacer } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import {
  CACHED_LAST_DEVICES,
  type Engine,
  type EngineReader,
  type ScanBatch,
  type ScannedSeries,
  type ScanOutput,
  type ScanRequest,
  type StatisticsEntry,
  TaskReader,
} from "@ringtide/engine";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, seeds } from "@ringtide/testkit/testing";
import {
  columnFromValues,
  DataType,
  MAX_TIME,
  MIN_TIME,
  NEWEST_ENCODER_VERSION,
  type Point,
  plainRow,
  RowBuilder,
  timeAt,
  timesFromBigints,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import { expect, it, onTestFinished } from "vitest";
import { Engines } from "./support/engines.ts";
import { NaiveReader } from "./support/naive-reader.ts";

const { signal } = new AbortController();
const SERIES = [
  { measurement: "d", type: DataType.DOUBLE },
  { measurement: "e", type: DataType.DOUBLE },
  { measurement: "n", type: DataType.INT64 },
  { measurement: "t", type: DataType.TEXT },
] as const;
const MISSING = [
  { measurement: "none", type: DataType.BOOLEAN },
  { measurement: "d", type: DataType.TEXT },
];
const upTo = (length: number) => Array.from({ length }, (_, i) => i);

/** Writes random data to one engine, and remembers what it should contain. */
class Fleet {
  readonly engine: Engine;
  readonly devices: readonly string[];
  readonly #engines: Engines;
  readonly #dice: Dice;
  readonly #points = new Map<string, Map<bigint, Value>>();
  /** Negative times are in another era. */
  readonly #ends = new Map<string, number>();

  constructor(engines: Engines, dice: Dice) {
    this.#engines = engines;
    this.#dice = dice;
    this.engine = engines.engineOf("root.f.d0");
    this.devices = upTo(70)
      .map((at) => `root.f.d${at}`)
      .filter((device) => engines.engineOf(device) === this.engine);
  }

  write(): void {
    const dice = this.#dice;
    const nulls = dice.pick([0, 0, 0.4]);
    const lateShare = dice.pick([0, 0, 0.2]);
    const usesRows = dice.chance(0.7);
    for (const [at, device] of this.devices.entries()) {
      const end = this.#ends.get(device) ?? (at % 4 === 3 ? -12 : 0);
      const start = dice.chance(lateShare) ? end - 1 - dice.below(20) : end;
      const rows = at < 2 && dice.chance(0.2) ? 600 + 1500 * at : 1 + dice.below(8);
      const times = upTo(rows)
        .map((row) => start + 2 * row + (nulls > 0 ? dice.below(2) : 0))
        .filter((time) => time < 0 === start < 0);
      this.#ends.set(device, Math.max(end, start + 2 * rows));
      const series = at % 5 === 4 ? dice.shuffled(SERIES).slice(1) : SERIES;
      const seriesOfRow = () => (dice.chance(nulls) ? series.toSpliced(dice.below(series.length), 1) : series);
      if (usesRows && rows < 100)
        for (const time of dice.shuffled(times)) this.#insertRow(device, seriesOfRow(), BigInt(time));
      else if (times.length > 0) this.#insertBlock(device, series, times.map(BigInt), nulls);
      if (dice.chance(0.05))
        this.#delete(`${device}.${dice.pick(series).measurement}`, BigInt(end - 5), BigInt(end + 9));
    }
  }

  #newValue(device: string, { measurement, type }: ScannedSeries, time: bigint): Value {
    const number = this.#dice.below(1000);
    const value = type === DataType.TEXT ? `é${number}` : type === DataType.INT64 ? BigInt(-number) : number / 4;
    const path = `${device}.${measurement}`;
    this.#points.set(path, (this.#points.get(path) ?? new Map<bigint, Value>()).set(time, value));
    return value;
  }

  #insertBlock(device: string, series: readonly ScannedSeries[], times: readonly bigint[], nulls: number): void {
    const columns = series.map((one) =>
      columnFromValues(
        one.type,
        times.map((time) => (this.#dice.chance(nulls) ? null : this.#newValue(device, one, time))),
      ),
    );
    const names = series.map(({ measurement }) => measurement);
    this.#engines.insert(device, names, { rows: times.length, times: timesFromBigints(times), columns });
  }

  #insertRow(device: string, series: readonly ScannedSeries[], time: bigint): void {
    const layout = { device, measurements: series.map((one) => one.measurement), types: series.map((one) => one.type) };
    const row = plainRow(
      layout,
      time,
      series.map((one) => this.#newValue(device, one, time)),
    );
    assert(row !== undefined, "the row has all values");
    const sequence = this.engine.appliedIndex + 1;
    const request = { session: 1, sequence, acknowledged: sequence - 1, retry: false };
    this.#engines.apply(this.engine, {
      kind: "insertBatches",
      inserts: [{ request, batch: RowBuilder.batchOf([row]) }],
    });
  }

  #delete(path: string, from: bigint, to: bigint): void {
    const points = this.#points.get(path);
    if (points === undefined) return;
    this.#engines.apply(this.engine, { kind: "deleteData", patterns: [path], from, to });
    for (let time = from; time <= to; time++) points.delete(time);
  }

  pointsOf(device: string, series: ScannedSeries): Point[] {
    const points = SERIES.some((one) => one === series)
      ? this.#points.get(`${device}.${series.measurement}`)
      : undefined;
    return Array.from(points ?? [], ([time, value]) => ({ time, value })).sort((a, b) => (a.time < b.time ? -1 : 1));
  }

  /** By device and series. */
  expected({ devices, seriesOf, range, floors }: ScanRequest, to = range.to): Point[][][] {
    return (devices as readonly string[]).map((device, at) => {
      const floor = floors?.find(({ path }) => path === `${device}!`)?.from ?? MIN_TIME;
      return seriesOf(at).map((one) =>
        this.pointsOf(device, one).filter(({ time }) => time >= floor && time >= range.from && time <= to),
      );
    });
  }
}

function randomRequest(dice: Dice, all: readonly string[]): ScanRequest {
  const some = upTo(dice.pick([1, 1, 3, 12])).map(() =>
    dice.pick([...all.slice(0, dice.pick([3, 99])), "root.f.none"]),
  );
  const devices = dice.pick([some, [...all, ...some], all, dice.shuffled(all).slice(3)]);
  const kinds = upTo(dice.pick([1, 3])).map(() =>
    upTo(1 + dice.below(5)).map(() => dice.pick<ScannedSeries>(dice.chance(0.1) ? MISSING : SERIES)),
  );
  const series = devices.map(() => dice.pick(kinds));
  const floors = new Map(devices.filter(() => dice.chance(0.2)).map((device) => [device, BigInt(dice.below(50))]));
  const range = {
    from: dice.pick([MIN_TIME, BigInt(dice.below(60) - 10)]),
    to: dice.pick([MAX_TIME, BigInt(dice.below(150))]),
  };
  const request: ScanRequest = {
    devices,
    seriesOf: (at) => series[at] ?? [],
    range,
    floors: Array.from(floors, ([device, from]) => ({ path: `${device}!`, from })),
    signal,
  };
  if (dice.chance(0.3)) return { ...request, isUnordered: true };
  if (dice.chance(0.5))
    return { ...request, descending: dice.chance(0.4), maxRows: dice.pick([undefined, undefined, 1, 7]) };
  const isOneWindow = dice.chance(0.5);
  const refused = dice.pick([-1, -1, 0]);
  const takesSpan = (_: bigint, first: number, last: number) =>
    isOneWindow || Math.floor(first / 32) === Math.floor(last / 32);
  const isUnordered = dice.chance(0.7);
  return { ...request, isUnordered, statistics: { isOneWindow, takesSeries: (_, at) => at !== refused, takesSpan } };
}

/** Collects the output of scans, and checks the shape of each batch. */
class Result {
  readonly #request: ScanRequest;
  readonly #points: Point[][][];
  readonly #entries: StatisticsEntry[] = [];

  constructor(request: ScanRequest) {
    this.#request = request;
    this.#points = Array.from(request.devices.keys(), (at) => request.seriesOf(at).map(() => []));
  }

  /** Scans the devices at these positions of the request, under the names `devices`. */
  async read(
    reader: Pick<EngineReader, "scan">,
    positions: readonly number[],
    devices: readonly string[],
  ): Promise<void> {
    const scan = reader.scan({
      ...this.#request,
      devices,
      seriesOf: (at) => this.#request.seriesOf(positions[at] as number),
    });
    // The batches of a single device stay valid.
    const outputs: AsyncIterable<ScanOutput> | ScanOutput[] = devices.length === 1 ? await Array.fromAsync(scan) : scan;
    for await (const output of outputs) {
      if (output.kind === "rows") this.#addRows(output, positions);
      else
        for (const entry of output.entries) this.#entries.push({ ...entry, device: positions[entry.device] as number });
    }
  }

  #addRows({ runs, rows, times, columns, series }: ScanBatch, positions: readonly number[]): void {
    const { seriesOf, statistics } = this.#request;
    const kind = seriesOf(positions[runs.ids[0] as number] as number);
    const types = (series === undefined ? kind : kind.slice(series, series + 1)).map(({ type }) => type);
    assert(columns.map(({ type }) => type).join() === types.join(), "the columns are those of the series");
    assert(series === undefined || statistics !== undefined, "series are separate only with statistics");
    assert(positions.length > 1 || (runs.from[0] === 0 && runs.to[0] === rows), "one device has one run");
    for (let run = 0; run < runs.count; run++) {
      const device = positions[runs.ids[run] as number] as number;
      const from = runs.from[run] as number;
      const to = runs.to[run] as number;
      assert(seriesOf(device) === kind, "the devices of a batch have the same series");
      assert((runs.to[run - 1] ?? 0) <= from && from < to && to <= rows, "runs ascend and are not empty");
      for (let row = from; row < to; row++) {
        assert(
          row === from || this.#request.descending === true || timeAt(times, row) > timeAt(times, row - 1),
          "a run ascends",
        );
        const values = columns.map((column) => valueAt(column, row));
        assert(
          values.some((value) => value !== null),
          "each row has a value",
        );
        for (const [at, value] of values.entries())
          if (value !== null) this.#points[device]?.[series ?? at]?.push({ time: timeAt(times, row), value });
      }
    }
  }

  /** Without an order, the statistics of different sources may interleave. Together they replace what no row has. */
  #dropSummarized(left: Point[][][], name: string): void {
    for (const [key, entries] of Map.groupBy(this.#entries, ({ device, series }) => `${device} ${series}`)) {
      const { device, series } = entries[0] as StatisticsEntry;
      const returned = new Set(this.#points[device]?.[series]?.map(({ time }) => time));
      const { kept = [], replaced = [] } = Object.groupBy(left[device]?.[series] ?? [], ({ time }) =>
        returned.has(time) ? "kept" : "replaced",
      );
      expect(
        entries.reduce((sum, { statistics }) => sum + statistics.count, 0),
        `${name} ${key}`,
      ).toBe(replaced.length);
      (left[device] as Point[][])[series] = kept;
    }
  }

  check(expected: readonly Point[][][], name: string): void {
    const { descending = false, isUnordered, maxRows, statistics: use } = this.#request;
    if (isUnordered === true) for (const points of this.#points.flat()) points.sort((a, b) => Number(a.time - b.time));
    const left = expected.map((all) => all.map((points) => (descending ? points.toReversed() : points.slice())));
    for (const { device, series, base, statistics } of this.#entries) {
      const { firstTime, lastTime, count, first, last } = statistics;
      assert(
        use?.takesSeries(device, series) === true && use.takesSpan(base, firstTime, lastTime),
        "the request accepts the statistics",
      );
      const points = left[device]?.[series] ?? [];
      if (isUnordered === true) {
        const ends = [base + BigInt(firstTime), base + BigInt(lastTime)];
        expect(
          ends.map((end) => points.find(({ time }) => time === end)?.value),
          name,
        ).toEqual([first, last]);
        continue;
      }
      const replaced = points.splice(
        points.findIndex(({ time }) => time === base + BigInt(firstTime)),
        count,
      );
      expect([replaced.length, replaced[0]?.value, replaced.at(-1)], name).toEqual([
        count,
        first,
        { time: base + BigInt(lastTime), value: last },
      ]);
    }
    if (isUnordered === true) this.#dropSummarized(left, name);
    const textOf = (all: readonly Point[][]) => {
      const times = BigInt64Array.from(new Set(all.flat().map(({ time }) => time))).sort();
      const needed = new Set((descending ? times.reverse() : times).slice(0, maxRows));
      return all
        .map((points) => points.flatMap(({ time, value }) => (needed.has(time) ? `${time}=${value}` : [])).join())
        .join(" | ");
    };
    expect(this.#points.map(textOf), name).toEqual(left.map(textOf));
  }
}

async function checkReader(reader: EngineReader, fleet: Fleet, request: ScanRequest): Promise<void> {
  const result = new Result(request);
  await result.read(reader, upTo(request.devices.length), request.devices as readonly string[]);
  result.check(fleet.expected(request), reader.constructor.name);
  const expected = fleet.expected(request, MAX_TIME).map((all) => all.map((points) => points.slice(-1)));
  // The engine has another search for many devices.
  for (const missing of [0, CACHED_LAST_DEVICES]) {
    const devices = [...request.devices, ...upTo(missing).map(() => "root.f.none")];
    const lasts = expected.map((all) => all.map((): Point[] => []));
    await reader.last(
      { ...request, devices: devices as string[] },
      { point: (device, series, time, value) => lasts[device]?.[series]?.push({ time, value }) },
    );
    expect(lasts).toEqual(expected);
  }
  await checkLastRows(reader, request, expected);
}

/** With `takesPartialRows`, a row has only those last points that are as late as any other. */
async function checkLastRows(
  reader: EngineReader,
  request: ScanRequest,
  expected: readonly Point[][][],
): Promise<void> {
  const devices = [...request.devices, ...upTo(CACHED_LAST_DEVICES).map(() => "root.f.none")] as string[];
  for (const takesPartialRows of [false, true]) {
    const lasts = expected.map((all) => all.map((): Point[] => []));
    const wanted = [...expected];
    const point = (device: number, series: number, time: bigint, value: Value) =>
      lasts[device]?.[series]?.push({ time, value });
    const rows = ({ runs, times, columns }: ScanBatch): void => {
      for (const [run, device] of runs.ids.entries()) {
        const row = runs.from[run] as number;
        const time = timeAt(times, row);
        assert(time <= request.range.to, "the row is in the range");
        for (const [series, column] of columns.entries()) {
          const value = valueAt(column, row);
          if (value !== null) point(device, series, time, value);
        }
        if (takesPartialRows)
          wanted[device] = (expected[device] ?? []).map((points) => points.filter((one) => one.time >= time));
      }
    };
    await reader.last({ ...request, devices }, { point, rows, takesPartialRows });
    expect(lasts).toEqual(wanted);
  }
}

/** Returns the number of tasks. */
async function checkTasks(fleet: Fleet, request: ScanRequest, dice: Dice): Promise<number> {
  const alignsDevices = dice.chance(0.3);
  const taskValues = dice.pick([200, 3000]);
  const costs = { taskValues, minValues: taskValues, resultValues: 8, alignsDevices, isForced: dice.chance(0.6) };
  const parts = await fleet.engine.split(request, costs);
  if (parts === undefined) return 0;
  const result = new Result(request);
  let tasks = 0;
  for await (const { devices, task } of parts) {
    if (alignsDevices) expect(devices).toEqual(upTo(request.devices.length));
    if (task === undefined)
      await result.read(
        fleet.engine,
        devices,
        devices.map((at) => request.devices[at] as string),
      );
    await task?.run(async (data, files) => {
      const reader = new TaskReader(structuredClone(data), files, new Pacer(systemClock), false);
      tasks++;
      if (!alignsDevices) await result.read(reader, devices, reader.devices);
      else for (const at of dice.shuffled(devices)) await result.read(reader, [at], reader.devices.slice(at, at + 1));
    });
  }
  result.check(fleet.expected(request), "tasks");
  return tasks;
}

it.each(seeds(amount(1, 30)))("every reader returns the points that were written, seed %i", async (seed) => {
  const dice = new Dice(seed);
  const engines = await Engines.open();
  onTestFinished(() => engines.close());
  const fleet = new Fleet(engines, dice);
  let tasks = 0;
  for (let step = 0; step < amount(6, 10); step++) {
    fleet.write();
    // Version 2 writes no packs.
    engines.encoderVersion = dice.chance(0.25) ? 2 : NEWEST_ENCODER_VERSION;
    if (dice.chance(0.6)) await engines.flush();
    if (dice.chance(0.1)) await engines.compact();
    const series = fleet.devices.flatMap((device) =>
      SERIES.map((one) => ({ ...one, device, points: fleet.pointsOf(device, one) })),
    );
    await checkReader(new NaiveReader(1, series, dice.pick([5, 50])), fleet, randomRequest(dice, fleet.devices));
    for (let i = 0; i < amount(3, 5); i++) {
      const request = randomRequest(dice, fleet.devices);
      await checkReader(fleet.engine, fleet, request);
      if (request.descending !== true) tasks += await checkTasks(fleet, request, dice);
    }
  }
  expect(tasks).toBeGreaterThan(0);
});
