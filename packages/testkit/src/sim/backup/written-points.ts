import type { Session } from "@ringtide/client";
import { type Clock, RingtideError } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { withDeadline } from "../../workload/deadline.ts";
import { Violation } from "../checks/violation.ts";

export const PLANT = "root.plant";
const DEVICES = Array.from({ length: 24 }, (_, i) => `${PLANT}.d${i}`);
const TIMES = 200;
const REQUEST_TIMEOUT_MS = 10_000;

/** The value of each point, by device and time. */
export type Points = ReadonlyMap<string, number>;

export const pointKey = (device: string, time: number | bigint) => `${device} at ${time}`;

/** A write of one point, with times in virtual ms. A write whose response was lost may take effect at any time. */
interface Write {
  /** The written value, or undefined for a deletion. */
  readonly value: number | undefined;
  readonly sentMs: number;
  acknowledgedMs: number;
}

/** The time interval in which a backup ran. */
export interface Span {
  readonly beganMs: number;
  readonly endedMs: number;
}

/** Records what clients wrote, overwrote and deleted, and when, in order to check the contents of a backup. */
export class WrittenPoints {
  readonly #nowMs: () => number;
  readonly #writes = new Map<string, Write[]>();
  #values = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Writes or deletes a few adjacent points. */
  async change(session: Session, clock: Clock, random: SeededRandom): Promise<void> {
    const [device, first] = [random.pick(DEVICES), random.below(TIMES)];
    const deletes = random.chance(0.1);
    const rows = Array.from({ length: 1 + random.below(8) }, (_, i) => ({
      time: first + i,
      write: {
        value: deletes ? undefined : ++this.#values,
        sentMs: this.#nowMs(),
        acknowledgedMs: Number.POSITIVE_INFINITY,
      },
    }));
    for (const { time, write } of rows) {
      const key = pointKey(device, time);
      this.#writes.set(key, [...(this.#writes.get(key) ?? []), write]);
    }
    const statement = deletes
      ? `DELETE FROM ${device}.s WHERE time >= ${first} AND time < ${first + rows.length}`
      : `INSERT INTO ${device}(time, s) VALUES ${rows.map(({ time, write }) => `(${time}, ${write.value})`).join(", ")}`;
    try {
      await withDeadline(clock, REQUEST_TIMEOUT_MS, (signal) => session.execute(statement, { signal }));
      for (const { write } of rows) write.acknowledgedMs = this.#nowMs();
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
    }
  }

  /** Checks that each point has a value that it could have had at some moment of the interval. */
  check(points: Points, { beganMs, endedMs }: Span, what: string): void {
    for (const key of new Set([...this.#writes.keys(), ...points.keys()])) {
      const nothing = { value: undefined, sentMs: -1, acknowledgedMs: -1 };
      const writes = [nothing, ...(this.#writes.get(key) ?? [])];
      const isReplaced = (one: Write) =>
        writes.some(({ sentMs, acknowledgedMs }) => sentMs > one.acknowledgedMs && acknowledgedMs < beganMs);
      const possible = writes.filter((one) => one.sentMs <= endedMs && !isReplaced(one)).map(({ value }) => value);
      if (!possible.includes(points.get(key)))
        throw new Violation(
          "a backup has all that was acknowledged before it began",
          `${what}: ${key} is ${points.get(key)}, and may be ${possible.map(String).join(" or ")}`,
        );
    }
  }
}

export async function pointsOf(session: Session): Promise<Points> {
  const rows = await (await session.execute(`SELECT s FROM ${PLANT}.* ALIGN BY DEVICE`)).toArray();
  return new Map(rows.map(({ time = 0, values: [device, value] }) => [pointKey(String(device), time), Number(value)]));
}
