import {
  type ByteCache,
  type Clock,
  type Compute,
  createInlineCompute,
  Deadline,
  encodedMessage,
  type GroupNumber,
  Pacer,
  type PathPattern,
  type ReadMessage,
  type SentFragment,
  slotOf,
} from "@ringtide/common";
import { createDisk, systemClock } from "@ringtide/common/node";
import type { EngineReader, Expired } from "@ringtide/engine";
import {
  executeQuery,
  FragmentMemory,
  findMatchingPatterns,
  lastNamesCache,
  PlainNames,
  parseWithCatalog,
  type QueryCluster,
  type QueryOptions,
  type QueryResult,
  type QueryStatement,
  type ResultSet,
  runFragment,
  type ScanThreads,
  tableCopiesCache,
} from "@ringtide/query";
import { DIALECTS, type DialectName } from "@ringtide/session";
import { findAmbiguousNames, mayHaveAmbiguousNames, type ParsedStatement, parse, type Syntax } from "@ringtide/sql";
import { SeededRandom } from "@ringtide/testkit/testing";
import { timeAt, type Value, valueAt } from "@ringtide/tsfile";
import { NaiveReader, type NaiveSeries } from "./naive-reader.ts";

export const GROUPS = [16, 32, 48];
export const STRATEGY = { name: "device-hash", slotCount: 10000, salt: 2333 } as const;

export function groupOf(device: string): GroupNumber {
  return GROUPS[slotOf(device, STRATEGY) % GROUPS.length] ?? 0;
}

/**
 * Time advances only when the clock is read, and no timer fires. The machine's speed therefore affects neither where a
 * query yields or ends a message, nor whether it times out.
 */
function countingClock(): Clock {
  let nowMs = 0;
  return { ...systemClock, monotonicMs: () => (nowMs += 0.02), setTimer: () => ({ cancel: () => undefined }) };
}

/** Threads that take every aggregate, in tasks of this many values. By default, tasks run on the calling thread. */
export function eagerThreads(
  testTaskValues: number,
  count = 2,
  inner = createInlineCompute({ disk: createDisk(), clock: countingClock() }),
): ScanThreads & { readonly tasks: () => number } {
  let tasks = 0;
  const run: Compute["run"] = (...call) => {
    tasks++;
    return inner.run(...call);
  };
  return { compute: { run, close: () => inner.close() }, count, testTaskValues, tasks: () => tasks };
}

/** Seeds the ids of tables, which must differ between the clusters of one test. */
let clusters = 0;

export interface ResultRow {
  readonly time: bigint | undefined;
  readonly values: readonly (Value | null)[];
}

/**
 * Three groups in this process. The slots of the devices decide their groups. Fragments and messages are passed as
 * bytes.
 */
export class TestCluster implements QueryCluster {
  readonly readers: Map<GroupNumber, EngineReader>;
  readonly #storageGroups: readonly string[];
  maxMemoryBytes = 64 << 20;
  /** Replicas only send rows. */
  computesHere = false;
  maxFleetColumns: number | undefined;
  clusterVersion = Number.POSITIVE_INFINITY;
  expiredNow: readonly Expired[] = [];
  clock: Clock = countingClock();
  readonly #plainNames = new PlainNames(countingClock());
  readonly memory = new FragmentMemory(64 << 20);
  lastNames: ByteCache<unknown> | undefined = lastNamesCache(64 << 20);
  /** As for continuous queries and alerts. */
  keepsMissing = false;
  tableCopies: ByteCache<unknown> | undefined = tableCopiesCache(64 << 20);
  readonly #random = new SeededRandom(++clusters);
  givesHints = false;
  takesPoints = false;
  mixesDevices = false;
  listsDevices = false;
  visible: readonly string[] | undefined;
  threads: ScanThreads | undefined;
  /** Number of messages that the groups have sent. */
  messages = 0;

  constructor(readers: readonly EngineReader[], storageGroups: readonly string[]) {
    this.#storageGroups = storageGroups;
    this.readers = new Map(readers.map((reader) => [reader.group, reader]));
  }

  /** A cluster of naive readers, which return batches of a few rows. */
  static naive(series: readonly NaiveSeries[], storageGroups: readonly string[], batchRows = 7): TestCluster {
    const readers = GROUPS.map((group) => {
      const own = series.filter((one) => groupOf(one.device) === group);
      return new NaiveReader(group, own, batchRows);
    });
    return new TestCluster(readers, storageGroups);
  }

  groupsOf(devices: readonly PathPattern[]): readonly GroupNumber[] {
    if (devices.every((device) => device.isExact)) return [...new Set(devices.map((device) => groupOf(device.text)))];
    return GROUPS;
  }

  async *run(
    group: GroupNumber,
    fragment: SentFragment,
    options: { readonly signal: AbortSignal },
  ): AsyncGenerator<ReadMessage> {
    const reader = this.readers.get(group);
    if (reader === undefined) throw new Error(`no group ${group}`);
    const sent = this.isLocal(group) ? fragment : encodedMessage(fragment).slice();
    for await (const message of runFragment(sent, reader, options.signal, {
      clock: this.clock,
      memory: this.memory,
      threads: this.threads,
      random: this.#random,
    })) {
      this.messages++;
      yield this.isLocal(group) && !(message instanceof Uint8Array) ? message : encodedMessage(message).slice();
    }
  }

  /** Only the first group counts as local: rows of the others come as blocks. */
  isLocal(group: GroupNumber): boolean {
    return group === GROUPS[0];
  }

  expired(): readonly Expired[] {
    return this.expiredNow;
  }

  storageGroups(): readonly string[] {
    return this.#storageGroups;
  }

  /** Only naive readers count their streams. */
  get openStreams(): number {
    return [...this.readers.values()].reduce(
      (sum, reader) => sum + (reader instanceof NaiveReader ? reader.openStreams : 0),
      0,
    );
  }

  async query(
    sql: string | QueryStatement,
    signal = new AbortController().signal,
    zone = "UTC",
    dialect: DialectName = "ringtide",
  ): Promise<QueryResult> {
    const { syntax, rules } = DIALECTS[dialect];
    const options: QueryOptions = {
      now: 1000n,
      maxMemoryBytes: this.maxMemoryBytes,
      deadline: new Deadline(this.clock, 1000),
      signal,
      precision: "ms",
      zone,
      rules,
      keepsMissing: this.keepsMissing,
      lastNames: this.lastNames,
      tableCopies: this.tableCopies,
      takesPoints: this.takesPoints,
      mixesDevices: this.mixesDevices,
      listsDevices: this.listsDevices,
      computesHere: this.computesHere,
      maxFleetColumns: this.maxFleetColumns,
      clusterVersion: this.clusterVersion,
    };
    if (typeof sql !== "string") return await executeQuery(sql, this, options);
    const statement = await this.#parse(sql, syntax, options);
    const text = this.givesHints ? (statement.ambiguity?.sql ?? sql) : undefined;
    return await executeQuery(statement as QueryStatement, this, { ...options, sql: text });
  }

  async #parse(sql: string, syntax: Syntax, options: QueryOptions): Promise<ParsedStatement> {
    const parseText = (text: string, seriesInQuotes?: readonly number[]): ParsedStatement =>
      parse(text, { precision: "ms", zone: options.zone, syntax, seriesInQuotes });
    const names = syntax.refusesAmbiguity && mayHaveAmbiguousNames(sql) ? findAmbiguousNames(sql) : undefined;
    if (names === undefined) return parseText(sql);
    const matching = (patterns: readonly string[]) => findMatchingPatterns(patterns, this, options);
    return await parseWithCatalog(sql, names, {
      parse: ({ text }, seriesInQuotes) => parseText(text, seriesInQuotes),
      matching,
      pacer: new Pacer(this.clock),
      plainNames: this.#plainNames,
      user: "root",
    });
  }

  /** Column names and all rows. */
  async rows(
    sql: string | QueryStatement,
    zone = "UTC",
    dialect: DialectName = "ringtide",
  ): Promise<{ names: string[]; rows: ResultRow[]; result: ResultSet }> {
    const result = await this.query(sql, undefined, zone, dialect);
    return { names: result.columns.map((column) => column.name), rows: await collect(result), result };
  }
}

export async function collect(result: ResultSet): Promise<ResultRow[]> {
  const rows: ResultRow[] = [];
  for await (const batch of result.batches) {
    if (batch.columns.length !== result.columns.length) throw new Error("a batch with other columns than its result");
    batch.columns.forEach((column, at) => {
      if (column.type !== result.columns[at]?.type) throw new Error(`column ${at} has another type than announced`);
    });
    if ((batch.times !== undefined) !== result.hasTime) throw new Error("times where none were announced, or none");
    for (let row = 0; row < batch.rows; row++) {
      rows.push({
        time: batch.times === undefined ? undefined : timeAt(batch.times, row),
        values: batch.columns.map((column) => valueAt(column, row)),
      });
    }
  }
  return rows;
}
