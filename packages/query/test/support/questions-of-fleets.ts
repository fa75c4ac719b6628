import { hasCode } from "@ringtide/common";
import type { DevicesRequest } from "@ringtide/engine";
import type { ScanThreads } from "@ringtide/query";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { randomFleetFixed, randomFleetQuestion } from "@ringtide/testkit/sql-model/fleet-questions";
import {
  type Asked,
  differenceOf,
  told,
  UNDECIDED,
  withSmallerQuestion,
} from "@ringtide/testkit/sql-model/random-answers";
import { type FleetWrite, randomFleet } from "@ringtide/testkit/sql-model/random-fleets";
import { askFixed } from "@ringtide/testkit/sql-model/random-last";
import { type Piece, type RandomData, STORAGE_GROUPS } from "@ringtide/testkit/sql-model/random-series";
import { columnFromValues, plainRow, RowBuilder, SeriesType, storedType, timesFromBigints } from "@ringtide/tsfile";
import { Engines, WatchedReader } from "./engines.ts";
import { pathOf } from "./naive-reader.ts";
import { answerOf } from "./questions.ts";
import { TestCluster } from "./test-cluster.ts";

/** With these limits, a fleet needs several scans and device lists, and SELECT LAST streams its devices. */
const SMALL_MEMORY_BYTES = [12_000, 24_000, 48_000, 200_000];
/** The share of SELECT LAST, GROUP BY TAGS, SHOW and COUNT among the queries. */
const FIXED_SHARE = 0.3;

/** Counts of runs. Each query runs twice: with the default memory, and with little. */
export class FleetOutcomes {
  compared = 0;
  undecided = 0;
  /** Runs with little memory that ended in QUERY_TOO_LARGE. */
  refused = 0;
  /** Of the compared runs: those that scanned several devices, did so repeatedly in a group, or read their last points. */
  scanned = 0;
  scannedInParts = 0;
  streamedLast = 0;
}

const isOfMany = ({ devices }: DevicesRequest): boolean => devices.length > 1;

/** Runs random queries over random fleets in real storage, and throws at the first wrong result. */
export async function askFleets(
  seeds: Iterable<number>,
  perStage: number,
  threads?: ScanThreads,
): Promise<Readonly<FleetOutcomes>> {
  const outcomes = new FleetOutcomes();
  for (const seed of seeds) {
    const dice = new Dice(seed);
    const engines = await Engines.open();
    // The files of earlier releases have no packs.
    if (seed % 4 === 0) engines.encoderVersion = 2;
    try {
      const asker = new FleetAsker(engines, outcomes, threads);
      for (const { writes, data } of randomFleet(dice)) {
        for (const one of writes) await write(engines, one);
        for (let number = 0; number < perStage; number++) await asker.askOne(dice, data);
      }
    } catch (error) {
      throw new Error(`SEED=${seed}: ${String(error)}`, { cause: error });
    } finally {
      await engines.close();
    }
  }
  return outcomes;
}

/** Keeps one cluster for all queries over a fleet, so that they share its caches. */
class FleetAsker {
  readonly #readers: readonly WatchedReader[];
  readonly #cluster: TestCluster;
  readonly #outcomes: FleetOutcomes;
  readonly #defaultMemoryBytes: number;
  #isRefused = false;

  constructor({ engines }: Engines, outcomes: FleetOutcomes, threads: ScanThreads | undefined) {
    this.#readers = engines.map((engine) => new WatchedReader(engine));
    this.#cluster = new TestCluster(this.#readers, STORAGE_GROUPS);
    this.#cluster.threads = threads;
    this.#outcomes = outcomes;
    this.#defaultMemoryBytes = this.#cluster.maxMemoryBytes;
  }

  async askOne(dice: Dice, data: RandomData): Promise<void> {
    const cluster = this.#cluster;
    const asked = dice.chance(FIXED_SHARE)
      ? randomFleetFixed(dice, data)
      : { question: randomFleetQuestion(dice, data), data };
    const compare = (one: Asked) => differenceOf(one, (sql) => this.#answer(sql));
    cluster.expiredNow = data.expired.map(({ storageGroup, from }) => ({ path: storageGroup, from }));
    cluster.mixesDevices = dice.chance(0.5);
    for (const maxMemoryBytes of [this.#defaultMemoryBytes, dice.pick(SMALL_MEMORY_BYTES)]) {
      cluster.maxMemoryBytes = maxMemoryBytes;
      cluster.mixesDevices = !cluster.mixesDevices;
      cluster.computesHere = dice.chance(0.1);
      const difference =
        "sql" in asked
          ? await askFixed(asked, (sql) => this.#answer(sql)).then(
              () => undefined,
              (error: unknown) => `${String(error)}\n${asked.sql}`,
            )
          : await compare(asked);
      if (this.#count(difference)) continue;
      const { mixesDevices, computesHere } = cluster;
      const text =
        "sql" in asked
          ? difference
          : await told(asked, String(difference), { smallerThan: withSmallerQuestion, differenceOf: compare });
      throw new Error(`${JSON.stringify({ maxMemoryBytes, mixesDevices, computesHere })}: ${text}`);
    }
  }

  async #answer(sql: string): ReturnType<typeof answerOf> {
    const { maxMemoryBytes } = this.#cluster;
    for (const reader of this.#readers) {
      reader.scans = [];
      reader.lasts = [];
    }
    this.#isRefused = false;
    return await answerOf(this.#cluster, sql, "UTC").catch((error: unknown) => {
      this.#isRefused = hasCode(error, "QUERY_TOO_LARGE") && maxMemoryBytes < this.#defaultMemoryBytes;
      throw error;
    });
  }

  /** Counts the last run. Returns false if its result was wrong. */
  #count(difference: string | undefined): boolean {
    const outcomes = this.#outcomes;
    if (this.#isRefused) outcomes.refused++;
    else if (difference === UNDECIDED) outcomes.undecided++;
    else if (difference !== undefined) return false;
    else {
      outcomes.compared++;
      if (this.#readers.some(({ scans }) => scans.some(isOfMany))) outcomes.scanned++;
      if (this.#readers.some(({ scans }) => scans.filter(isOfMany).length > 1)) outcomes.scannedInParts++;
      if (this.#readers.some(({ lasts }) => lasts.some(isOfMany))) outcomes.streamedLast++;
    }
    return true;
  }
}

async function write(engines: Engines, one: FleetWrite): Promise<void> {
  if (one.kind === "flush") await engines.flush();
  else if (one.kind === "compact") await engines.compact();
  else if (one.kind === "insert") for (const piece of one.pieces) insert(engines, piece);
  else
    for (const [engine, own] of Map.groupBy(one.series, ({ device }) => engines.engineOf(device))) {
      const patterns = own.map(pathOf);
      const series = own.map((each) => ({ ...each, path: pathOf(each), encoding: "PLAIN", compression: "SNAPPY" }));
      if (one.kind === "delete") engines.apply(engine, { kind: "deleteData", patterns, from: one.from, to: one.to });
      else
        engines.apply(
          engine,
          one.kind === "drop" ? { kind: "deleteSeries", patterns } : { kind: "createSeries", series },
        );
    }
}

/** Like a client, sends a single row without nulls unencoded, and all others as a block. */
function insert(engines: Engines, { device, columns, rows }: Piece): void {
  const measurements = columns.map(({ name }) => name);
  const types = columns.map(({ type }) => SeriesType[type]);
  const [first] = rows;
  const row =
    first && rows.length === 1 ? plainRow({ device, measurements, types }, first.time, first.cells) : undefined;
  if (row !== undefined) {
    const engine = engines.engineOf(device);
    const sequence = engine.appliedIndex + 1;
    const request = { session: 1, sequence, acknowledged: sequence - 1, retry: false };
    engines.apply(engine, { kind: "insertBatches", inserts: [{ request, batch: RowBuilder.batchOf([row]) }] });
    return;
  }
  const cellsAt = (at: number) => rows.map(({ cells }) => cells[at] ?? null);
  engines.insert(device, measurements, {
    rows: rows.length,
    times: timesFromBigints(rows.map(({ time }) => time)),
    columns: types.map((type, at) => columnFromValues(storedType(type), cellsAt(at))),
  });
}
