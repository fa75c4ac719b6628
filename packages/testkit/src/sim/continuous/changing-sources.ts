/* Sources that change after their windows were written, and the queries that must follow them. */

import type { Session } from "@ringtide/client";
import { assert, type Clock, RingtideError } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { withDeadline } from "../../workload/deadline.ts";
import type { Coverage } from "../coverage.ts";
import type { SimCluster } from "../sim-cluster.ts";

const STEP_MS = 2000;
const WINDOWS = `GROUP BY time(${STEP_MS}ms)`;
const DEVICES = ["root.late.m.h:x.k:0", "root.late.m.h:x.k:1", "root.late.m.h:y.k:0"] as const;
const METER = "root.hall.m";
const LIMIT_MS = 3000;

/** Each query writes to the database of its name, which stands for NAME. */
const QUERIES = {
  plain: `SELECT sum(s) INTO root.NAME.::(s) FROM root.late.m.** RANGE ${WINDOWS} ALIGN BY DEVICE`,
  chained: `SELECT max(s) INTO root.NAME.m(s) FROM root.plain.m.** RANGE GROUP BY time(${2 * STEP_MS}ms) ALIGN BY TAGS(h)`,
  held: `SELECT time_weighted_avg(s) INTO root.NAME.::(s) FROM root.late.m.** RANGE ${WINDOWS} ALIGN BY DEVICE`,
  meter: `SELECT consumption(kwh) INTO root.NAME.m(kwh) FROM ${METER} RANGE ${WINDOWS}`,
} as const;

const INFLUXQL = `CREATE CONTINUOUS QUERY q ON late BEGIN SELECT mean(s) AS s INTO influx.autogen.m FROM late.autogen.m GROUP BY time(${STEP_MS}ms), h END`;
const INFLUXQL_IN_SQL = `SELECT avg(s) INTO root.NAME.m(s) FROM root.late.m.** RANGE ${WINDOWS} ALIGN BY TAGS(h)`;

export class ChangingSources {
  readonly #wallMs: () => number;
  readonly #coverage: Coverage;
  /** The first window that all queries write. */
  #startMs = 0;
  readonly #undoable: string[] = [];

  constructor(wallMs: () => number, coverage: Coverage) {
    this.#wallMs = wallMs;
    this.#coverage = coverage;
  }

  async prepare(cluster: SimCluster, session: Session): Promise<void> {
    // With an earlier point, no deletion is a trim.
    const beforeMs = Math.floor(this.#wallMs()) - 60_000;
    for (const device of DEVICES) await session.execute(`INSERT INTO ${device}(time, s) VALUES (${beforeMs}, 0.5)`);
    await session.execute(`INSERT INTO ${METER}(time, kwh) VALUES (${beforeMs}, ${this.#readingAt(beforeMs)})`);
    await session.execute("CREATE DATABASE root.influx");
    for (const [name, text] of Object.entries(QUERIES))
      await session.execute(`CREATE CQ ${name} BEGIN ${text.replace("NAME", name).replace("RANGE", "")} END`);
    const sessions = cluster.node(0).node?.sessions;
    assert(sessions !== undefined, "the first node runs");
    const principal = await sessions.logIn({ user: "root", password: "root", from: "127.0.0.1:1", endpoint: "http" });
    await sessions.continuous.createTranslated({ principal }, { name: "late.q", database: "late", sql: INFLUXQL });
    this.#startMs = Math.ceil(this.#wallMs() / (2 * STEP_MS)) * 2 * STEP_MS;
  }

  /** Writes, overwrites, deletes or restores some rows. The outcome need not be known. */
  async change(session: Session, clock: Clock, random: SeededRandom): Promise<void> {
    const ageMs = random.between(0, random.pick([0, 5000, 10_000, 60_000]));
    const time = Math.max(this.#startMs - STEP_MS, Math.floor((this.#wallMs() - ageMs) / 500) * 500);
    const device = random.pick(DEVICES);
    const range = `time >= ${time - random.pick([0, 2000, 4000])} AND time < ${time + 500}`;
    const undo = random.chance(0.08) ? this.#undoable.pop() : undefined;
    const [kind, sql] = random.pick<readonly [string, string]>([
      ...Array(6).fill(["late row", `INSERT INTO ${device}(time, s) VALUES (${time}, ${random.below(100)}.5)`]),
      ...Array(2).fill(["late reading", `INSERT INTO ${METER}(time, kwh) VALUES (${time}, ${this.#readingAt(time)})`]),
      ["deletion", `DELETE FROM ${random.pick([device, "root.late.m.**", "root.late.m.**", METER])}.* WHERE ${range}`],
      ["deletion", `DELETE FROM ${device}.s WHERE s > ${random.between(1, 99).toFixed(0)}`],
    ]);
    try {
      const { notes } = await withDeadline(clock, LIMIT_MS, (signal) => session.execute(undo ?? sql, { signal }));
      this.#coverage.add(undo === undefined ? kind : "undo");
      const [statement] = /UNDO DELETION \d+/.exec(notes.join()) ?? [];
      if (statement !== undefined && undo === undefined) this.#undoable.push(statement);
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
    }
  }

  /** Rises unevenly, so that each reading changes how the steps around it are divided between windows. */
  #readingAt(timeMs: number): string {
    const seconds = (timeMs % 1e9) / 1000;
    return (100_000 + seconds + 0.9 * Math.sin(seconds)).toFixed(3);
  }

  /** Stores the results of one SELECT for each query. Call it when the sources no longer change. */
  async computeExpected(session: Session, endMs: number): Promise<void> {
    const range = `WHERE time >= ${this.#startMs} AND time < ${endMs}`;
    for (const [name, text] of Object.entries({ ...QUERIES, influx: INFLUXQL_IN_SQL })) {
      const whole = text.replace("NAME", `whole_${name}`).replace("root.plain", "root.whole_plain");
      await session.execute(`CREATE TIMESERIES root.whole_${name}.none.s DOUBLE`);
      await session.execute(whole.replace("RANGE", range));
    }
  }

  /** Describes the first result that differs from the expected one, or returns the number of results. */
  async compare(session: Session, endMs: number): Promise<string | number> {
    let compared = 0;
    for (const name of [...Object.keys(QUERIES), "influx"]) {
      const target = await pointsOf(session, name, this.#startMs, endMs);
      const whole = await pointsOf(session, `whole_${name}`, this.#startMs, endMs);
      for (const key of new Set([...target.keys(), ...whole.keys()]))
        if (!(Math.abs(Number(target.get(key)) - Number(whole.get(key))) < 1e-6))
          return `${name} has ${target.get(key)} for ${key}, but its SELECT has ${whole.get(key)}`;
      compared += whole.size;
    }
    return compared;
  }
}

/** Returns the values in a database, by their path below it and their time. */
export async function pointsOf(
  session: Session,
  database: string,
  startMs: number,
  endMs: number,
): Promise<ReadonlyMap<string, number>> {
  const result = await session.execute(`SELECT ** FROM root.${database} WHERE time >= ${startMs} AND time < ${endMs}`);
  const names = result.columns.map(({ name }) => name.slice(`root.${database}.`.length));
  const rows = await result.toArray();
  return new Map(
    rows.flatMap(({ time, values }) =>
      values.flatMap((value, at) => (value === null ? [] : [[`${names[at]} at ${time}`, Number(value)] as const])),
    ),
  );
}
