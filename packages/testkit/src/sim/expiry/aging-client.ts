import { type Session, tabletFromArrays } from "@ringtide/client";
import { type Clock, RingtideError, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { AgingSeries, type Row, TtlHistory } from "./aging-model.ts";

const STORAGE_GROUP = "root.aging";
const NEVER = Number.POSITIVE_INFINITY;
/** The TTLs that each path alternates between. Raising one uncovers what expiry has left in the files. */
const TTLS_MS = { brief: [8000, 20_000, NEVER], long: [50_000, NEVER], kept: [NEVER] } as const;
const DEVICES_A_PATH = 2;
/** Rows are up to this late. They start at few distinct times, so that many overwrite others. */
const LATE_MS = 60_000;
const START_STEP_MS = 3000;
/** Few rows are members of packs, and many get blocks with statistics. */
const ROWS = [1, 20, 600, 600] as const;
const ROW_STEPS_MS = [5, 10, 25, 50] as const;
/** How far the time that the nodes agree on may be ahead. */
const CLOCK_SLACK_MS = 1000;
/** This share of the writes starts where the last one did, and so overwrites the first point of its block. */
const REPEATED_STARTS = 0.3;
const BALLAST_ROWS = 125_000;
const DAY_MS = 86_400_000;
const THINK_MS = 250;
const AGGREGATES = "count(s), sum(s), first_value(s), last_value(s), min_value(s), max_value(s)";

interface Subject {
  readonly series: AgingSeries;
  readonly ttl: TtlHistory;
  readonly ttlsMs: readonly number[];
  /** The first time of the last write. */
  lastStart?: number;
}

export interface AgingClientOptions {
  readonly session: Session;
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
}

/** Writes late rows, deletes, flushes and changes TTLs, one request at a time, and compares reads with a model. */
export class AgingClient {
  readonly #options: AgingClientOptions;
  readonly #subjects: readonly Subject[];
  #version = 0;

  constructor(options: AgingClientOptions) {
    this.#options = options;
    this.#subjects = Object.entries(TTLS_MS).flatMap(([name, ttlsMs]) => {
      const ttl = new TtlHistory(`${STORAGE_GROUP}.${name}`);
      const devices = Array.from({ length: DEVICES_A_PATH }, (_, i) => `${ttl.path}.d${i}`);
      return devices.map((device) => ({ series: new AgingSeries(device), ttl, ttlsMs }));
    });
  }

  async prepare(): Promise<void> {
    const { session } = this.#options;
    await session.execute(`SET STORAGE GROUP TO ${STORAGE_GROUP}`);
    for (const { series } of this.#subjects) await session.execute(`CREATE TIMESERIES ${series.device}.s DOUBLE`);
  }

  /**
   * Gives each device without a TTL a second, long series, whose time range includes all others. Only in files with
   * large devices do aggregates combine the statistics of a block with late rows.
   */
  async addBallast(): Promise<void> {
    const { session, clock } = this.#options;
    const times = Float64Array.from({ length: BALLAST_ROWS }, (_, i) => i).fill(clock.wallMs() + DAY_MS, -1);
    const columns = [{ name: "ballast", type: "DOUBLE" as const, values: new Float64Array(BALLAST_ROWS) }];
    for (const { series, ttlsMs } of this.#subjects)
      if (ttlsMs === TTLS_MS.kept) await session.insert(tabletFromArrays({ device: series.device, times, columns }));
    await session.execute("FLUSH");
  }

  async run(stop: AbortSignal): Promise<void> {
    const { random, clock, session } = this.#options;
    while (!stop.aborted) {
      const subject = random.pick(this.#subjects);
      const kind = random.unit();
      if (kind < 0.4) await this.#write(subject);
      else if (kind < 0.65) await isAnswered(() => session.execute("FLUSH"));
      else if (kind < 0.72) await this.#delete(subject.series);
      else if (kind < 0.8) await this.#setTtl(subject.ttl, random.pick(subject.ttlsMs));
      else await isAnswered(() => this.#compare(subject, (nowMs) => nowMs - subject.ttl.shortestMs));
      await sleep(clock, random.between(0, 2 * THINK_MS));
    }
  }

  /** Removes all TTLs, which shows every point that is still stored, and compares all series. Needs a sound cluster. */
  async finish(): Promise<void> {
    const { clock } = this.#options;
    for (const ttl of new Set(this.#subjects.map((subject) => subject.ttl))) await this.#setTtl(ttl, NEVER);
    await sleep(clock, 2000);
    for (const subject of this.#subjects) await this.#compare(subject, (nowMs) => subject.ttl.expiredBefore(nowMs));
  }

  #lateTime(): number {
    const { random, clock } = this.#options;
    return Math.floor((clock.wallMs() - random.between(0, LATE_MS)) / START_STEP_MS) * START_STEP_MS;
  }

  async #write(subject: Subject): Promise<void> {
    const { random, session } = this.#options;
    const { series, lastStart } = subject;
    const first = lastStart !== undefined && random.unit() < REPEATED_STARTS ? lastStart : this.#lateTime();
    subject.lastStart = first;
    const [stepMs, version] = [random.pick(ROW_STEPS_MS), ++this.#version];
    const nextValue = (): number => version * 1000 + random.below(1000);
    const rows = Array.from({ length: random.pick(ROWS) }, (_, i): Row => [first + i * stepMs, nextValue()]);
    const tablet = tabletFromArrays({
      device: series.device,
      times: Float64Array.from(rows, ([time]) => time),
      columns: [{ name: "s", type: "DOUBLE", values: Float64Array.from(rows, ([, value]) => value) }],
    });
    series.write(rows, await isAnswered(() => session.insert(tablet)));
  }

  async #delete(series: AgingSeries): Promise<void> {
    const { random, session } = this.#options;
    const from = this.#lateTime();
    const to = from + random.pick([0, 100, 20_000]);
    const sql = `DELETE FROM ${series.device}.s WHERE time >= ${from} AND time <= ${to}`;
    series.delete({ from, to }, await isAnswered(() => session.execute(sql)));
  }

  async #setTtl(ttl: TtlHistory, ttlMs: number): Promise<void> {
    const { session, clock, coverage } = this.#options;
    if (ttlMs === NEVER && ttl.shortestMs === NEVER) return;
    const sql = ttlMs === NEVER ? `UNSET TTL TO ${ttl.path}` : `SET TTL TO ${ttl.path} ${ttlMs}ms`;
    ttl.set(ttlMs, await isAnswered(() => session.execute(sql)), clock.wallMs());
    coverage.add("TTL changed");
  }

  /** Compares the rows with the model, and the aggregates with the rows. */
  async #compare({ series, ttl, lastStart = 0 }: Subject, expiredBefore: (nowMs: number) => number): Promise<void> {
    const { coverage, clock } = this.#options;
    const rows = await this.#rowsOf(series.device);
    series.judge(rows, expiredBefore(clock.wallMs() + CLOCK_SLACK_MS));
    coverage.add("series compared");
    // While a TTL comes and goes, two reads need not see the same rows.
    if (ttl.shortestMs !== NEVER) return;
    for (const from of [0, lastStart]) await this.#compareAggregates(series.device, rows, from);
  }

  async #compareAggregates(device: string, rows: readonly Row[], from: number): Promise<void> {
    const values = rows.filter(([time]) => time >= from).map(([, value]) => value);
    if (values.length === 0) return;
    const sql = `SELECT ${AGGREGATES} FROM ${device} WHERE time >= ${from}`;
    const found = (await this.#select(sql))[0]?.values.join();
    const sum = values.reduce((total, value) => total + value, 0);
    const expected = [values.length, sum, values[0], values.at(-1), Math.min(...values), Math.max(...values)].join();
    // A request without an answer may have taken effect between the reads.
    if (found !== expected && (await this.#rowsOf(device)).join() === rows.join())
      throw new Violation("aggregates equal those of the rows", `${sql}: ${found}, not ${expected}`);
    this.#options.coverage.add("aggregates compared");
  }

  async #rowsOf(device: string): Promise<readonly Row[]> {
    const rows = await this.#select(`SELECT s FROM ${device}`);
    return rows.map(({ time, values }): Row => [Number(time), Number(values[0])]);
  }

  async #select(sql: string) {
    return (await this.#options.session.execute(sql, { consistency: "strong" })).toArray();
  }
}

/** Returns false if the request failed, in which case it may or may not have taken effect. */
async function isAnswered(request: () => Promise<unknown>): Promise<boolean> {
  try {
    await request();
    return true;
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
    return false;
  }
}
