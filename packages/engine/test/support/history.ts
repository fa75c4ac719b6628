import { type ColumnStatistics, DataType, type Value } from "@ringtide/tsfile";
import { expect } from "vitest";
import type { BlockCounts, Command, TimeRange } from "../../src/api.ts";
import { encodeCommand } from "../../src/index.ts";
import type { ScanRequest, StatisticsEntry } from "../../src/scans.ts";
import { ANY_STATISTICS, scanned } from "../scan-results.ts";
import { block } from "./blocks.ts";
import { ALWAYS, DEVICE } from "./fixtures.ts";
import type { Host } from "./host.ts";
import { Model } from "./model.ts";

const { signal } = new AbortController();
export const NAMES = ["a", "b"];
/** The filter is `a > HIGH AND b > HIGH`. */
export const HIGH = 1000;
const ONE_WINDOW = { ...ANY_STATISTICS, isOneWindow: true };

/** One device with two series, in an engine and in the model. */
export class History {
  readonly host: Host;
  readonly #model = new Model();
  #type: DataType = DataType.INT64;
  /** Further devices in a request make the engine read it as a fleet. */
  readonly #devices: readonly string[];

  constructor(host: Host, devices: readonly string[] = [DEVICE]) {
    this.host = host;
    this.#devices = devices;
  }

  #apply(command: Command): void {
    expect(this.host.apply(command).ok).toBe(true);
    this.#model.apply(command);
  }

  write(times: readonly number[], valueFor: (name: string) => number | undefined = () => 1): void {
    const typed = (value: number | undefined) =>
      value === undefined || this.#type === DataType.DOUBLE ? value : BigInt(value);
    const columns = NAMES.map((name) => [name, this.#type, times.map(() => typed(valueFor(name)))] as const);
    this.#apply({ kind: "insertBlocks", blocks: [block(DEVICE, times.map(BigInt), ...columns)] });
  }

  remove(name: string, from: number, to: number): void {
    this.#apply({ kind: "deleteData", patterns: [`${DEVICE}.${name}`], from: BigInt(from), to: BigInt(to) });
  }

  widen(): void {
    if (this.#type === DataType.DOUBLE) return;
    const { schema, appliedIndex: examinedIndex } = this.host.engine;
    const command = { change: "integerToDouble", series: schema.ofDevice(DEVICE), examinedIndex } as const;
    expect(this.host.append(encodeCommand(undefined, { kind: "widenSeries", ...command }))?.ok).toBe(true);
    this.#type = DataType.DOUBLE;
    for (const name of NAMES) this.#model.widen(DEVICE, name, DataType.DOUBLE);
  }

  #request(times: TimeRange): ScanRequest & { readonly blocks: BlockCounts } {
    const series = NAMES.map((measurement) => ({ measurement, type: this.#type }));
    const blocks: BlockCounts = { inRange: 0, decoded: 0, rows: 0, files: new Set() };
    return { devices: this.#devices, seriesOf: () => series, range: times, signal, blocks };
  }

  /** Returns the number of decoded blocks. */
  async checkFilter(times: TimeRange = ALWAYS, descending = false): Promise<number> {
    const request = this.#request(times);
    const mayBeHigh = (statistics: ColumnStatistics | undefined) =>
      statistics === undefined || (statistics.max ?? 0) > HIGH;
    const [found] = await scanned(this.host.engine, {
      ...request,
      descending,
      needsBlock: (_, statisticsOf) => mayBeHigh(statisticsOf(0)) && mayBeHigh(statisticsOf(1)),
    });
    const passes = (row: readonly (Value | null)[]) => row.slice(1).every((value) => Number(value) > HIGH);
    const expected = this.#model.rows(DEVICE, NAMES, times).filter(passes);
    expect(found?.rows.filter(passes)).toEqual(descending ? expected.reverse() : expected);
    return request.blocks.decoded;
  }

  /** A scan may return more than `maxRows`, but it must leave no gap. */
  async checkFirstRows(times: TimeRange, maxRows: number): Promise<void> {
    const all = this.#model.rows(DEVICE, NAMES, times);
    for (const { rows } of await scanned(this.host.engine, { ...this.#request(times), maxRows }))
      expect(rows).toEqual(all.slice(0, Math.max(maxRows, rows.length)));
  }

  /** Runs an aggregate whose caller needs the device only for the first `asks` times that the scan asks. */
  async interruptAggregate(asks: number): Promise<void> {
    let left = asks;
    await scanned(this.host.engine, {
      ...this.#request(ALWAYS),
      statistics: ONE_WINDOW,
      needsDevice: () => left-- > 0,
    });
  }

  /** Returns the number of decoded columns of blocks, and of statistics. */
  async checkAggregate(times: TimeRange = ALWAYS): Promise<{ decoded: number; statistics: number }> {
    const request = this.#request(times);
    const [found] = await scanned(this.host.engine, { ...request, statistics: ONE_WINDOW });
    const { stored = [], computed = [] } = found ?? {};
    for (const [series, name] of NAMES.entries()) {
      const points = this.#model.points(DEVICE, name, times);
      const isOwn = (entry: StatisticsEntry) => entry.series === series;
      for (const entry of stored.filter(isOwn)) expectToDescribe(entry, points);
      const all = [...stored, ...computed].filter(isOwn).map(({ statistics }) => statistics);
      expect(sumOf(all.map(({ count }) => count))).toBe(points.length);
      expect(sumOf(all.map(({ sum }) => sum))).toBe(sumOf(points.map(([, value]) => value)));
    }
    return { decoded: request.blocks.decoded, statistics: stored.length };
  }
}

function sumOf(values: readonly Value[]): number {
  return values.reduce((sum: number, value) => sum + Number(value), 0);
}

/** Statistics must be those of all points between their first and last time. */
function expectToDescribe({ base, statistics }: StatisticsEntry, all: readonly (readonly [bigint, Value])[]): void {
  const { firstTime, lastTime, count, first, last, sum, lost = 0 } = statistics;
  const values = all
    .filter(([time]) => time >= base + BigInt(firstTime) && time <= base + BigInt(lastTime))
    .map(([, value]) => value);
  expect([count, first, last, sum + lost]).toEqual([values.length, values[0], values.at(-1), sumOf(values)]);
}
