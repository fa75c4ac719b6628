import { type Session, type Tablet, tabletFromArrays } from "@ringtide/client";
import { type Clock, RingtideError, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { withDeadline } from "../../workload/deadline.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { PAIR_QUERIES, PairedSeries } from "./paired-series.ts";
import { THREAD_DIED } from "./scan-threads.ts";

/** Devices with a row at every `step`-th time. The long ones get blocks, and those of the fleet are members of packs. */
const SETS = [
  { path: "root.scans.long", devices: 2, step: 1 },
  { path: "root.scans.fleet", devices: 24, step: 50 },
] as const;
type DeviceSet = (typeof SETS)[number];

/** The times that one write covers. */
const ROUND = 200;
/** A part of the first round, which is never written again. */
const DELETED = { from: 40, to: 120 };
const THRESHOLD = 30;
const WINDOWS = 3;
const TIMEOUT_MS = 5000;
const THINK_MS = 250;
/** About the duration of a query or a flush. */
const OVERLAP_MS = 15;

/** Each point has a fixed value, so repeating a write changes nothing. Sums of these values are exact. */
function valueAt(device: number, time: number): number {
  return (time * 7 + device * 13) % 101;
}

/** The names sort like the numbers. */
function pathOf({ path }: DeviceSet, device: number): string {
  return `${path}.d${10 + device}`;
}

interface Question {
  readonly sql: string;
  /** The last values of each row of the result. */
  readonly expected: readonly (readonly (number | undefined)[])[];
}

interface ScanClientOptions {
  readonly session: Session;
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
  readonly clearCaches: () => void;
}

/** Appends rows, and checks aggregates over the acknowledged ones while flushes and compactions move them. */
export class ScanClient {
  readonly #options: ScanClientOptions;
  readonly #pairs: PairedSeries;
  #rounds = 0;

  constructor(options: ScanClientOptions) {
    this.#options = options;
    this.#pairs = new PairedSeries(options.session);
  }

  async prepare(): Promise<void> {
    const { session } = this.#options;
    await session.execute("SET STORAGE GROUP TO root.scans");
    await this.#pairs.prepare();
    for (; this.#rounds < 2; this.#rounds++) await session.insert(tabletsOf(this.#rounds));
    await session.execute("FLUSH");
    await session.execute(`DELETE FROM root.scans.*.*.s WHERE time >= ${DELETED.from} AND time <= ${DELETED.to}`);
  }

  async run(stop: AbortSignal): Promise<void> {
    const { random, clock, session, clearCaches } = this.#options;
    const soon = (work: () => Promise<unknown>) => sleep(clock, random.between(0, OVERLAP_MS)).then(work);
    const flush = () => this.#attempt(TIMEOUT_MS, (signal) => session.execute("FLUSH", { signal }));
    const askSlices = () =>
      this.#attempt(TIMEOUT_MS, (signal) => this.#check(() => filtered(SETS[0], this.#rounds * ROUND), signal));
    const ask = () => {
      const timeoutMs = random.chance(0.2) ? random.between(0, OVERLAP_MS) : TIMEOUT_MS;
      return this.#attempt(timeoutMs, (signal) => this.#check(random.pick(this.#questions()), signal));
    };
    const writePair = () => this.#attempt(TIMEOUT_MS, (signal) => this.#pairs.write(signal));
    const askPair = async () => {
      const isChecked = await this.#attempt(TIMEOUT_MS, (signal) =>
        this.#pairs.check(random.pick(PAIR_QUERIES), signal),
      );
      if (isChecked) this.#options.coverage.add("whole writes checked");
    };
    while (!stop.aborted) {
      // Writing an old round again makes blocks overlap.
      const round = random.chance(0.2) ? 1 + random.below(this.#rounds - 1) : this.#rounds;
      const isWritten = await this.#attempt(TIMEOUT_MS, (signal) => session.insert(tabletsOf(round), { signal }));
      if (isWritten && round === this.#rounds) this.#rounds++;
      if (random.chance(0.5)) clearCaches();
      await Promise.all([
        ...[ask, askSlices, askSlices, writePair, writePair, askPair, askPair].map(soon),
        random.chance(0.6) && soon(flush),
      ]);
      await sleep(clock, random.between(0, 2 * THINK_MS));
    }
  }

  /** Asks every kind of query. Needs a cluster without faults. */
  async finish(): Promise<void> {
    for (const ask of this.#questions()) await this.#check(ask, new AbortController().signal);
    for (const sql of PAIR_QUERIES) await this.#pairs.check(sql, new AbortController().signal);
  }

  /** Returns false if the request failed in a way that the faults explain. */
  async #attempt(timeoutMs: number, request: (signal: AbortSignal) => Promise<unknown>): Promise<boolean> {
    try {
      await withDeadline(this.#options.clock, timeoutMs, request);
      return true;
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
      if (error.code === "INTERNAL" && !error.message.includes(THREAD_DIED))
        throw new Violation("no request fails with an internal error", error.message);
      return false;
    }
  }

  #questions(): readonly (() => Question)[] {
    const end = this.#rounds * ROUND;
    return SETS.flatMap((set) => [byDevice, byLevel, byTime, filtered].map((ask) => () => ask(set, end)));
  }

  async #check(ask: () => Question, signal: AbortSignal): Promise<void> {
    const { session, coverage } = this.#options;
    const { sql, expected } = ask();
    const rows = await (await session.execute(sql, { consistency: "strong", signal })).toArray();
    const found = rows.map(({ values }) => values.slice(-(expected[0]?.length ?? 0))).join(" ");
    if (found !== expected.join(" "))
      throw new Violation("aggregates equal those of the rows", `${sql}: ${found}, not ${expected.join(" ")}`);
    coverage.add("aggregate checked");
  }
}

function tabletsOf(round: number): Tablet[] {
  return SETS.flatMap((set) => {
    const times = Float64Array.from({ length: ROUND / set.step }, (_, row) => round * ROUND + row * set.step);
    return Array.from({ length: set.devices }, (_, device) => {
      const values = times.map((time) => valueAt(device, time));
      return tabletFromArrays({ device: pathOf(set, device), times, columns: [{ name: "s", type: "DOUBLE", values }] });
    });
  });
}

/** The values of each device in [from, to). */
function valuesIn({ devices, step }: DeviceSet, from: number, to: number): readonly number[][] {
  const times: number[] = [];
  for (let time = Math.ceil(from / step) * step; time < to; time += step)
    if (time < DELETED.from || time > DELETED.to) times.push(time);
  return Array.from({ length: devices }, (_, device) => times.map((time) => valueAt(device, time)));
}

const TOTALS = "count(s), sum(s)";
/** First and last values show whether the results of tasks are joined in order. */
const SUMMARY = `${TOTALS}, first_value(s), last_value(s)`;

function totalsOf(values: readonly number[]): number[] {
  return [values.length, values.reduce((sum, value) => sum + value, 0)];
}

function summaryOf(values: readonly number[]): (number | undefined)[] {
  return [...totalsOf(values), values[0], values.at(-1)];
}

function byDevice(set: DeviceSet, end: number): Question {
  return {
    sql: `SELECT ${SUMMARY} FROM ${set.path}.* WHERE time < ${end} AND s > ${THRESHOLD} ALIGN BY DEVICE`,
    expected: valuesIn(set, 0, end).map((values) => summaryOf(values.filter((value) => value > THRESHOLD))),
  };
}

/** A filter on one device is divided into time slices, whatever the size of the device. */
function filtered(set: DeviceSet, end: number): Question {
  const sql = `SELECT ${SUMMARY} FROM ${pathOf(set, 0)} WHERE time < ${end} AND s > ${THRESHOLD}`;
  return { sql, expected: byDevice(set, end).expected.slice(0, 1) };
}

function windowsOf(set: DeviceSet, end: number) {
  const width = Math.ceil(end / WINDOWS);
  return {
    clause: `GROUP BY ([0, ${end}), ${width}ms)`,
    values: Array.from({ length: WINDOWS }, (_, at) => valuesIn(set, at * width, Math.min(end, (at + 1) * width))),
  };
}

function byLevel(set: DeviceSet, end: number): Question {
  const { clause, values } = windowsOf(set, end);
  const expected = values.map((ofDevices) => totalsOf(ofDevices.flat()));
  return { sql: `SELECT ${TOTALS} FROM ${set.path}.* ${clause}, LEVEL = 2`, expected };
}

function byTime(set: DeviceSet, end: number): Question {
  const { clause, values } = windowsOf(set, end);
  const expected = values.map(([ofFirst = []]) => summaryOf(ofFirst));
  return { sql: `SELECT ${SUMMARY} FROM ${pathOf(set, 0)} ${clause}`, expected };
}
