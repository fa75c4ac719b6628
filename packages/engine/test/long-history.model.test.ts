/* Filters and aggregates over a history of many files, with old rows among the current ones. */

import { amount, SeededRandom, seeds } from "@ringtide/testkit/testing";
import {
  type ColumnStatistics,
  DataType,
  MAX_TIME,
  MIN_TIME,
  NEWEST_ENCODER_VERSION,
  type Value,
} from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { BlockCounts, Command, TimeRange } from "../src/api.ts";
import { encodeCommand } from "../src/index.ts";
import type { ScanRequest, StatisticsEntry } from "../src/scans.ts";
import { ANY_STATISTICS, scanned } from "./scan-results.ts";
import { block, range } from "./support/blocks.ts";
import { ALWAYS, DEVICE, useHosts } from "./support/fixtures.ts";
import type { Host } from "./support/host.ts";
import { Model } from "./support/model.ts";

const start = useHosts();
const { signal } = new AbortController();
const NAMES = ["a", "b"];
/** The filter is `a > HIGH AND b > HIGH`. */
const HIGH = 1000;
const ONE_WINDOW = { ...ANY_STATISTICS, isOneWindow: true };

/** One device with two series, in an engine and in the model. */
class History {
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

/** Enough for a block of its own. */
const BLOCK_ROWS = 600;
const BLOCKS = 40;
const END = 2 * BLOCK_ROWS * BLOCKS;

/** Four files of ten blocks, with the even times before `END`. */
async function longHistory(devices?: readonly string[]): Promise<History> {
  const history = new History(await start({ blockRows: BLOCK_ROWS }), devices);
  for (const n of range(0, BLOCKS)) {
    history.write(range(n * BLOCK_ROWS, BLOCK_ROWS).map((row) => 2 * row));
    if (n % 10 === 9) await history.host.flushMemtable();
  }
  return history;
}

describe.each([
  ["a device", [DEVICE]],
  ["a fleet", [DEVICE, ...range(0, 1001).map((n) => `root.sg.other${n}`)]],
])("an old row of %s among current ones", (_, devices) => {
  it.each(["in memory", "in a file"])("makes reads decode only the block that it overlaps: %s", async (place) => {
    const history = await longHistory(devices);
    history.write([5, ...range(END, BLOCK_ROWS - 1)], () => HIGH + 1);
    if (place === "in a file") await history.host.flushMemtable();
    expect(await history.checkFilter()).toBeLessThanOrEqual(2);
    const { decoded, statistics } = await history.checkAggregate();
    expect(decoded).toBeLessThanOrEqual(2 * NAMES.length);
    expect(statistics).toBeLessThanOrEqual(14 * NAMES.length);
  });
});

describe("a filter", () => {
  it("does not skip a block that hides an older value", async () => {
    const history = new History(await start({ blockRows: BLOCK_ROWS }));
    for (const value of [HIGH + 1, 1]) {
      history.write(range(0, BLOCK_ROWS), () => value);
      await history.host.flushMemtable();
    }
    await history.checkFilter();
  });

  it("finds a row that passes only when it is merged", async () => {
    const history = new History(await start({ blockRows: BLOCK_ROWS }));
    for (const high of NAMES) {
      history.write(range(0, BLOCK_ROWS), (name) => (name === high ? HIGH + 1 : undefined));
      await history.host.flushMemtable();
    }
    expect(await history.checkFilter()).toBe(2);
  });

  it("skips overlapping blocks of which none has a passing value", async () => {
    const history = await longHistory();
    history.write(range(0, BLOCK_ROWS).map((row) => 2 * BLOCKS * row + 1));
    await history.host.flushMemtable();
    expect(await history.checkFilter()).toBe(0);
  });
});

it("the parts of a divided source keep its version and its deletions", async () => {
  const history = await longHistory();
  history.remove("a", 4, 4);
  history.write([4, 6, 8, END], () => HIGH + 1);
  history.remove("a", 8, 8);
  await history.checkFilter();
  await history.checkAggregate();
});

describe("an aggregate", () => {
  it("takes a few summaries for a file that the range cuts", async () => {
    const history = await longHistory();
    await history.host.compact(history.host.engine.files().map(({ index }) => index));
    // Blocks 1 to 15, a summary of 16 blocks, and 8 more blocks.
    expect(await history.checkAggregate({ from: 100n, to: MAX_TIME })).toEqual({ decoded: 2, statistics: 2 * 24 });
  });

  it("corrects the statistics for late rows once, until the data changes", async () => {
    const history = await longHistory();
    const writeLate = async (offset: number) => {
      history.write(range(0, BLOCK_ROWS).map((row) => 2 * BLOCKS * row + offset));
      await history.host.flushMemtable();
    };
    await writeLate(1);
    const changes = [() => writeLate(3), async () => history.remove("b", 5000, 5010), async () => history.widen()];
    for (const change of changes) {
      await history.checkAggregate();
      expect(await history.checkAggregate()).toEqual({ decoded: 0, statistics: 2 });
      await change();
    }
    await history.checkAggregate();
    // A TTL moves the start of the range. Only the block that it cuts, and the late rows in it, are read again.
    await history.checkAggregate({ from: 100n, to: MAX_TIME });
    expect((await history.checkAggregate({ from: 102n, to: MAX_TIME })).statistics).toBe(2);
  });
});

it.each(seeds(amount(2, 100)))("filters and aggregates equal the model, seed %i", async (seed) => {
  const random = new SeededRandom(seed);
  // Version 2 writes no packs, so that small blocks have statistics.
  const version = random.chance(0.7) ? 2 : NEWEST_ENCODER_VERSION;
  const history = new History(await start({ blockRows: random.pick([4, 8]), encoderVersionAt: () => version }));
  const { host } = history;
  const valuesWith = (highShare: number, nulls: number) => () =>
    random.chance(nulls) ? undefined : random.below(100) + (random.chance(highShare) ? HIGH + 1 : 0);
  const someTime = (): number => random.below(end);
  let end = 0;
  for (let step = 0; step < amount(12, 25); step++) {
    for (const _ of range(0, random.pick([1, 3, 20]))) {
      const current = range(0, 8).map((row) => end + 2 * row);
      end += 16;
      const old = range(0, random.chance(0.1) ? random.pick([1, 1, 6]) : 0).map(someTime);
      const times = Array.from(new Set([...old, ...current])).sort((a, b) => a - b);
      history.write(times, valuesWith(random.pick([0, 0, 0, 0.7]), random.pick([0, 0, 0.3])));
    }
    if (random.chance(0.2)) {
      const from = someTime();
      history.remove(random.pick(NAMES), from, from + random.pick([0, 3, 100]));
    }
    if (random.chance(0.7)) await host.flushMemtable();
    if (random.chance(0.05)) history.widen();
    const files = host.engine.files().map(({ index }) => index);
    if (random.chance(0.15) && files.length > 1) await host.compact(files.slice(random.below(files.length - 1)));
    const from = BigInt(someTime());
    const to = random.pick([MAX_TIME, from + BigInt(someTime())]);
    for (const times of [ALWAYS, { from, to }, { from: from + 1n, to }, { from: MIN_TIME, to: from }]) {
      await history.checkAggregate(times);
      await history.checkFilter(times, random.chance(0.3));
    }
  }
});
