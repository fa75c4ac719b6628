import { type Session, tabletFromArrays } from "@ringtide/client";
import { type Clock, RingtideError, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";

/** The subscriptions leave out `root.other`. */
const DATABASES = ["root.live.one", "root.live.two", "root.other"];
const DEVICES = 6;
/** Its points expire within seconds, and are never deleted. */
export const AGED = "root.live.aged";

interface WriterOptions {
  readonly session: Session;
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
}

/** Writes, overwrites, deletes and undoes. It needs no model, because mirrors are compared with the cluster. */
export class Writer {
  /** The acknowledged points of `AGED`, as lines of a mirror. */
  readonly agedLines: string[] = [];
  readonly #options: WriterOptions;
  #newestTime = 10;
  /** Every written value is new. */
  #lastValue = 0;

  constructor(options: WriterOptions) {
    this.#options = options;
  }

  async prepare(): Promise<void> {
    const { session } = this.#options;
    for (const database of [...DATABASES, AGED]) await session.execute(`CREATE DATABASE ${database}`);
    await session.execute(`SET TTL TO ${AGED} 2000`);
  }

  async run(stop: AbortSignal): Promise<void> {
    const { clock, random, coverage } = this.#options;
    while (!stop.aborted) {
      try {
        coverage.add(await this.#step());
      } catch (error) {
        if (!(error instanceof RingtideError)) throw error;
        if (error.code === "INTERNAL") throw new Violation("no internal error", error.message);
        coverage.add("statement failed");
      }
      await sleep(clock, random.between(20, 300));
    }
  }

  /** Returns what it has done. */
  async #step(): Promise<string> {
    const { session, random } = this.#options;
    const database = random.pick(DATABASES);
    const device = `${database}.d${random.below(DEVICES)}`;
    const series = `${random.chance(0.3) ? `${database}.*` : device}.${random.pick(["a", "b", "*"])}`;
    const from = random.below(this.#newestTime);
    const run = (what: string, sql: string): Promise<string> => session.execute(sql).then(() => what);
    const draw = random.below(100);
    if (draw < 30) return this.#writeTablets(database, ++this.#newestTime, 1);
    if (draw < 48) return this.#writeTablets(database, from, 1 + random.below(30));
    if (draw < 60) return run("row written", `INSERT INTO ${device}(time, a) VALUES (${from}, ${++this.#lastValue}.5)`);
    if (draw < 70) return this.#writeAged();
    if (draw < 78) return run("points deleted", `DELETE FROM ${series} WHERE time >= ${from} AND time <= ${from + 10}`);
    if (draw < 81) return run("points trimmed", `DELETE FROM ${series} WHERE time <= ${from}`);
    if (draw < 84)
      return run("deleted by value", `DELETE FROM ${device}.* WHERE a > ${random.below(this.#lastValue + 1)}`);
    if (draw < 87) return run("series dropped", `DELETE TIMESERIES ${series}`);
    if (draw < 88) return this.#dropDatabase(database);
    if (draw < 94) return this.#undo();
    return run("flush", "FLUSH");
  }

  async #writeTablets(database: string, first: number, rows: number): Promise<string> {
    const { session, random } = this.#options;
    const times = Array.from({ length: rows }, (_, row) => first + row);
    const devices = Array.from({ length: DEVICES }, (_, at) => `${database}.d${at}`).filter(() => random.chance(0.6));
    const tablets = devices.map((device) => {
      const columns = [
        { name: "a", type: "DOUBLE", values: times.map(() => ++this.#lastValue + 0.5) },
        { name: "b", type: "TEXT", values: times.map(() => (random.chance(0.3) ? null : `t${++this.#lastValue}`)) },
      ] as const;
      return tabletFromArrays({ device, times, columns });
    });
    if (tablets.length > 0) await session.insert(tablets);
    return "tablets written";
  }

  async #writeAged(): Promise<string> {
    const { session, clock, random } = this.#options;
    const device = `${AGED}.d${random.below(DEVICES)}`;
    const time = Math.floor(clock.wallMs());
    const value = ++this.#lastValue + 0.5;
    await session.execute(`INSERT INTO ${device}(time, a) VALUES (${time}, ${value})`);
    this.agedLines.push(`${device}.a ${time} ${value}`);
    return "expiring row written";
  }

  async #dropDatabase(database: string): Promise<string> {
    const { session } = this.#options;
    await session.execute(`DROP DATABASE ${database}`);
    await session.execute(`CREATE DATABASE ${database}`);
    return "database dropped";
  }

  async #undo(): Promise<string> {
    const { session, random } = this.#options;
    const listed = await (await session.execute("SHOW DELETIONS")).objects().toArray();
    const numbers = listed
      .filter((row) => !String(row["Statement"]).includes("TTL"))
      .map((row) => Number(row["Number"]));
    if (numbers.length === 0) return "nothing to undo";
    await session.execute(`UNDO DELETION ${random.pick(numbers.sort((a, b) => a - b).slice(-2))}`);
    return "deletion undone";
  }
}
