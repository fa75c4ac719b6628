import { type Session, type Tablet, tabletFromArrays } from "@ringtide/client";
import { type Clock, RingtideError, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";

const FLEET = "root.fleet";
const DEVICES = 8;
const WRITERS = 3;
/** Enough that a layout has narrow columns. */
const BATCH_ROWS = [40, 90] as const;
/** A check reads the rows of this many recent batches. The last check reads all. */
const RECENT_BATCHES = 12;
const TIMES_PER_BATCH = 4;

/** When a request began, and when it was acknowledged. Without that, it may take effect at any later time. */
interface Request {
  readonly beganMs: number;
  endedMs: number;
}

interface WrittenPoint {
  readonly write: Request;
  readonly device: string;
  readonly time: number;
  readonly value: number;
}

export interface FleetClientOptions {
  readonly session: Session;
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
}

/** Writes row batches to devices while it deletes them, and checks what is left. Each batch has times of its own. */
export class FleetClient {
  readonly #options: FleetClientOptions;
  /** By `DEVICE TIME`. */
  readonly #points = new Map<string, WrittenPoint>();
  readonly #deletions = new Map<string, Request[]>();
  readonly #extraWrites: Promise<void>[] = [];
  #batches = 0;

  constructor(options: FleetClientOptions) {
    this.#options = options;
  }

  async run(stop: AbortSignal): Promise<void> {
    const { clock, random } = this.#options;
    const repeat = async (meanMs: number, act: () => Promise<unknown>) => {
      for (; !stop.aborted; await sleep(clock, random.between(0, 2 * meanMs))) await act();
    };
    await Promise.all([
      ...Array.from({ length: WRITERS }, () => repeat(600, () => this.#write())),
      repeat(1200, () => this.#delete()),
      repeat(2000, () => this.#request(() => this.check(this.#batches - RECENT_BATCHES))),
    ]);
    await Promise.all(this.#extraWrites);
  }

  /** Writes one more batch, even if all writers are waiting for a response. */
  writeNow(): void {
    const write = this.#write();
    write.catch(() => undefined); // `run` reports its errors
    this.#extraWrites.push(write);
  }

  async #write(): Promise<void> {
    const { session, random, coverage } = this.#options;
    const first = TIMES_PER_BATCH * this.#batches++;
    const scale = random.pick([1, 10, 7]);
    const rows = Array.from({ length: Math.floor(random.between(...BATCH_ROWS)) }, () => ({
      device: `${FLEET}.d${random.below(DEVICES)}`,
      time: first + random.below(TIMES_PER_BATCH),
      value: (first + random.below(random.pick([256, 257]))) / scale,
    }));
    const tablets = rows.map(({ device, time, value }): Tablet => {
      const own = { name: "s", type: "DOUBLE", values: Float64Array.of(value) } as const;
      const other = { name: "n", type: "INT64", values: BigInt64Array.of(BigInt(time)) } as const;
      return tabletFromArrays({ device, times: [time], columns: random.chance(0.2) ? [other, own] : [own] });
    });
    const isAcknowledged = await this.#request((write) => {
      // Of two rows with one time, the later one wins, whatever their layouts are.
      for (const row of rows) this.#points.set(`${row.device} ${row.time}`, { ...row, write });
      return session.insert(tablets);
    });
    if (isAcknowledged) coverage.add("batch written");
  }

  async #delete(): Promise<void> {
    const { session, random, coverage } = this.#options;
    const device = `${FLEET}.d${random.below(DEVICES)}`;
    const isAcknowledged = await this.#request((deletion) => {
      this.#deletions.set(device, [...(this.#deletions.get(device) ?? []), deletion]);
      // Deleting only `s` keeps the id of the device, and gives the series a new one.
      return session.execute(`DELETE TIMESERIES ${device}.${random.pick(["*", "*", "s*"])}`);
    });
    if (isAcknowledged) coverage.add("device deleted");
  }

  /** Returns false if the request failed. */
  async #request(send: (request: Request) => Promise<unknown>): Promise<boolean> {
    const { clock } = this.#options;
    const request = { beganMs: clock.monotonicMs(), endedMs: Number.POSITIVE_INFINITY };
    try {
      await send(request);
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
      return false;
    }
    request.endedMs = clock.monotonicMs();
    return true;
  }

  /** Compares the points of the batches from this one on with those that must, and must not, exist. */
  async check(firstBatch = 0): Promise<void> {
    const { session, clock, coverage } = this.#options;
    const from = TIMES_PER_BATCH * firstBatch;
    const readMs = clock.monotonicMs();
    const sql = `SELECT s FROM ${FLEET}.* WHERE time >= ${from} ALIGN BY DEVICE`;
    const rows = await (await session.execute(sql, { consistency: "strong" })).toArray();
    const found = new Map(rows.map(({ time, values }) => [`${values[0]} ${time}`, values[1]]));
    for (const [key, value] of found)
      if (value !== this.#points.get(key)?.value)
        throw new Violation("a batch stores its values", `${key} is ${value}, not ${this.#points.get(key)?.value}`);
    for (const [key, { write, device, time }] of this.#points) {
      if (time < from || write.endedMs >= readMs) continue;
      const deletions = this.#deletions.get(device) ?? [];
      if (!found.has(key) && deletions.every(({ endedMs }) => endedMs < write.beganMs))
        throw new Violation("an acknowledged batch is stored", `${key} is missing`);
      if (found.has(key) && deletions.some(({ beganMs, endedMs }) => beganMs > write.endedMs && endedMs < readMs))
        throw new Violation("deleted rows stay deleted", `${key} exists`);
    }
    coverage.add("point compared", found.size);
  }
}
