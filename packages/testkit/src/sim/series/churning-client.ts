import { type Session, tabletFromArrays } from "@ringtide/client";
import { type Clock, RingtideError, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";

const STORAGE_GROUP = "root.churn";
export const DEVICE_COUNT = 16;
const TTL_MS = 3000;
/** A device pauses up to this long, so that many writes come at about the time at which it expires. */
const PAUSE_MS = [4000, 10_000] as const;
/** A removal that follows a write in the log has been applied after this time. */
const READ_AFTER_MS = 400;
/** How far the time that the nodes agree on may be ahead. */
const CLOCK_SLACK_MS = 500;

export interface ChurningClientOptions {
  readonly session: Session;
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
}

/** Writes to devices that expire and return, in a storage group with EXPIRE_SERIES. */
export class ChurningClient {
  readonly #options: ChurningClientOptions;
  /** Rows as `DEVICE TIME`, with the device's last path level. */
  readonly #acknowledged = new Set<string>();
  readonly #rejected = new Set<string>();

  constructor(options: ChurningClientOptions) {
    this.#options = options;
  }

  async prepare(): Promise<void> {
    await this.#options.session.execute(`CREATE DATABASE ${STORAGE_GROUP} WITH TTL=${TTL_MS}, EXPIRE_SERIES=true`);
  }

  async run(stop: AbortSignal): Promise<void> {
    await Promise.all(Array.from({ length: DEVICE_COUNT }, (_, i) => this.#runDevice(`d${i}`, stop)));
  }

  async #runDevice(name: string, stop: AbortSignal): Promise<void> {
    const { random, clock, session, coverage } = this.#options;
    await sleep(clock, random.between(0, PAUSE_MS[0]));
    while (!stop.aborted) {
      const time = Math.floor(clock.wallMs());
      // A flush directly behind the row takes it out of the memtable before a pending removal is applied.
      const flush = async () => {
        await sleep(clock, random.between(0, 20));
        if (random.chance(0.5)) await outcomeOf(session.execute("FLUSH"));
      };
      const [outcome] = await Promise.all([outcomeOf(this.#write(`${STORAGE_GROUP}.${name}`, time)), flush()]);
      if (outcome === "SERIES_LIMIT") {
        this.#rejected.add(`${name} ${time}`);
        coverage.add("new series rejected");
      } else if (outcome === "ok") {
        this.#acknowledged.add(`${name} ${time}`);
        await sleep(clock, READ_AFTER_MS);
        await outcomeOf(this.#requireLive(name, time));
      }
      await sleep(clock, random.between(...PAUSE_MS));
    }
  }

  #write(device: string, time: number): Promise<unknown> {
    const { random, session } = this.#options;
    if (random.chance(0.5)) return session.execute(`INSERT INTO ${device}(time, s) VALUES (${time}, 1.5)`);
    const columns = [{ name: "s", type: "DOUBLE", values: Float64Array.of(1.5) }] as const;
    return session.insert(tabletFromArrays({ device, times: Float64Array.of(time), columns }));
  }

  async #requireLive(name: string, time: number): Promise<void> {
    const { session, clock, coverage } = this.#options;
    const rows = await rowsOf(session, `${STORAGE_GROUP}.*`);
    if (clock.wallMs() + CLOCK_SLACK_MS - time > TTL_MS) return;
    if (!rows.has(`${name} ${time}`))
      throw new Violation("only expired points are lost", `${STORAGE_GROUP}.${name} has no point at ${time}`);
    coverage.add("live row read");
  }

  /** Describes the series that the source still has. Undefined once all have expired. */
  async remainingSeries(): Promise<string | undefined> {
    const rows = await (await this.#options.session.execute(`SHOW TIMESERIES ${STORAGE_GROUP}`)).toArray();
    return rows.length === 0 ? undefined : `${rows.map(({ values }) => values[0]).join(", ")} did not expire`;
  }

  /** Compares a sync target, which has no TTL, with all that was ever written. */
  async checkCopy(target: Session, targetPath: string): Promise<void> {
    const rows = await rowsOf(target, `${STORAGE_GROUP.replace(/^root/, targetPath)}.*`);
    const missing = this.#acknowledged.difference(rows);
    if (missing.size > 0) throw new Violation("the target receives all source data", `it lacks ${[...missing]}`);
    const written = this.#rejected.intersection(rows);
    if (written.size > 0) throw new Violation("a rejected write has no effect", `the target has ${[...written]}`);
  }
}

async function rowsOf(session: Session, devices: string): Promise<ReadonlySet<string>> {
  const result = await session.execute(`SELECT s FROM ${devices} ALIGN BY DEVICE`, { consistency: "strong" });
  return new Set((await result.toArray()).map(({ time, values }) => `${String(values[0]).split(".").at(-1)} ${time}`));
}

/** Returns "ok" or the code of the error. */
async function outcomeOf(request: Promise<unknown>): Promise<string> {
  try {
    await request;
    return "ok";
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
    return error.code;
  }
}
