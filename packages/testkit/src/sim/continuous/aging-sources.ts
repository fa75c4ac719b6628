/* Sources that lose their old rows to trims and to a TTL, while late rows arrive. Their results must stay. */

import type { Session } from "@ringtide/client";
import { type Clock, RingtideError } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { withDeadline } from "../../workload/deadline.ts";
import type { Coverage } from "../coverage.ts";
import type { SimCluster } from "../sim-cluster.ts";
import { pointsOf } from "./changing-sources.ts";

const STEP_MS = 2000;
/** The first is trimmed, and the second has a TTL. */
const DEVICES = ["trimmed", "expiring"] as const;
const TTL_MS = 15_000;
const LIMIT_MS = 3000;
/** Each window has two rows with this value from the start. A late row adds 1. */
const BASE = 1000;
/** The counter `c` is the time since the start, so rows between those two change no increase. */
const QUERIES = { sums: "sum(s)", rises: "increase(c)" } as const;

export class AgingSources {
  readonly #cluster: SimCluster;
  readonly #wallMs: () => number;
  readonly #coverage: Coverage;
  #startMs = 0;
  #endMs = 0;
  /** The late rows of each device and window: how many were sent, and how many of them acknowledged. */
  readonly #late = new Map<string, { sent: number; acknowledged: number }>();

  constructor(cluster: SimCluster, wallMs: () => number, coverage: Coverage) {
    this.#cluster = cluster;
    this.#wallMs = wallMs;
    this.#coverage = coverage;
  }

  async prepare(session: Session, lengthMs: number): Promise<void> {
    const firstMs = Math.floor(this.#wallMs() / STEP_MS) * STEP_MS - 2 * STEP_MS;
    const times = Array.from({ length: (2 * lengthMs) / STEP_MS }, (_, at) => firstMs + (at * STEP_MS) / 2);
    const rows = times.map((time) => `(${time}, ${BASE}, ${time % 1e9})`);
    for (const device of DEVICES)
      await session.execute(`INSERT INTO root.aging.${device}(time, s, c) VALUES ${rows.join()}`);
    await session.execute(`SET TTL TO root.aging.expiring ${TTL_MS}`);
    await session.execute("FLUSH");
    for (const [name, item] of Object.entries(QUERIES))
      await session.execute(
        `CREATE CQ ${name} BEGIN SELECT ${item} INTO root.${name}.::(v) FROM root.aging.* GROUP BY time(${STEP_MS}ms) ALIGN BY DEVICE END`,
      );
    this.#startMs = Math.ceil(this.#wallMs() / STEP_MS) * STEP_MS;
    this.#endMs = firstMs + lengthMs;
  }

  /** Writes a row that is up to `lateMs` late. */
  async write(session: Session, clock: Clock, random: SeededRandom, lateMs: number): Promise<void> {
    const device = random.pick(DEVICES);
    const start = Math.floor((this.#wallMs() - random.between(0, lateMs)) / STEP_MS) * STEP_MS;
    if (start < this.#startMs || start >= this.#endMs) return;
    const late = this.#late.get(`${device} ${start}`) ?? { sent: 0, acknowledged: 0 };
    this.#late.set(`${device} ${start}`, late);
    const time = start + ++late.sent;
    const sql = `INSERT INTO root.aging.${device}(time, s, c) VALUES (${time}, 1, ${time % 1e9})`;
    if (await succeeds(session, clock, sql)) late.acknowledged++;
  }

  /** Deletes the rows that are older than `ageMs`, but only in windows that have their results, as an operator would. */
  async trim(session: Session, clock: Clock, ageMs: number): Promise<void> {
    const ends = this.#progress().map(({ missed, last }) => Number(missed?.from ?? last ?? 0) - STEP_MS);
    const end = Math.min(this.#wallMs() - ageMs, ...ends);
    if (ends.length === 0 || end < this.#startMs) return;
    const range = `time >= ${this.#startMs - 60_000} AND time < ${Math.floor(end)}`;
    if (await succeeds(session, clock, `DELETE FROM root.aging.trimmed.* WHERE ${range}`)) this.#coverage.add("trim");
  }

  /** The stored progress of the queries, in the order of QUERIES. */
  #progress() {
    const state = this.#cluster.nodes.find(({ node }) => node !== undefined)?.node?.cluster.metaState;
    return state?.continuousQueries.filter(({ order }) => order.name in QUERIES).map(({ progress }) => progress) ?? [];
  }

  /** Describes the first wrong result, or returns the number of results. Late rows may be missing only if reported. */
  async compare(session: Session): Promise<string | number> {
    const reported = this.#progress()[0]?.unrepaired;
    const sums = await pointsOf(session, "sums", this.#startMs, this.#endMs);
    const rises = await pointsOf(session, "rises", this.#startMs, this.#endMs);
    for (const device of DEVICES)
      for (let start = this.#startMs; start < this.#endMs; start += STEP_MS) {
        const key = `${device}.v at ${start}`;
        const { sent = 0, acknowledged = 0 } = this.#late.get(`${device} ${start}`) ?? {};
        const isReported = start >= Number(reported?.from) && start < Number(reported?.to);
        const late = Number(sums.get(key)) - 2 * BASE;
        if (!(late >= (isReported ? 0 : acknowledged) && late <= sent))
          return `sums has ${sums.get(key)} for ${key}, after ${acknowledged} to ${sent} late rows`;
        if (rises.get(key) !== STEP_MS) return `rises has ${rises.get(key)} for ${key}`;
      }
    if (reported !== undefined) this.#coverage.add("change in a final window");
    return sums.size + rises.size;
  }
}

export async function succeeds(session: Session, clock: Clock, sql: string): Promise<boolean> {
  try {
    await withDeadline(clock, LIMIT_MS, (signal) => session.execute(sql, { signal }));
    return true;
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
    return false;
  }
}
