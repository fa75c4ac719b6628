import type { ExecuteOptions, Session } from "@ringtide/client";
import { ERA_SPAN, timeAt } from "@ringtide/tsfile";
import { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";

/*
 * A result that is larger than the network's buffers, so that its replica is still serving it while the client pauses.
 * A message holds rows of one era. The stable rows are at the first and the last tick of each era, so a read that resumes
 * one tick early or late repeats or skips one. Other rows between them come and go.
 */

export const LONG_DEVICE = "root.plant.archive";
export const LONG_READ_FLAGS = { allow_times_after_9999: "true" };
const ERAS = 100;
const TEXT_LENGTH = 20 * 1024;
const LIMIT = 185;
const STABLE_TIMES = Array.from({ length: 2 * ERAS }, (_, row) => BigInt((row + 1) >> 1) * ERA_SPAN - BigInt(row % 2));
const STABLE = new Set(STABLE_TIMES);

export interface LongRead {
  readonly isDescending: boolean;
  readonly isLimited: boolean;
  readonly isByDevice: boolean;
}

/** Writes the stable rows. Their texts are random, so that they do not compress. */
export async function writeStableRows(session: Session): Promise<void> {
  const random = new SeededRandom(1);
  const bytes = new Uint32Array(TEXT_LENGTH / 4);
  for (const time of STABLE_TIMES) {
    const text = new TextDecoder().decode(
      bytes.map(() => ((random.between(0, 2 ** 32) & 0x3f3f3f3f) + 0x30303030) >>> 0),
    );
    await session.insert({
      device: LONG_DEVICE,
      times: [time],
      columns: [{ name: "text", type: "TEXT", values: [text] }],
    });
  }
}

/** Returns a statement that inserts or deletes a row between the stable ones, in one of a few more series. */
export function changeBetween(random: SeededRandom): string {
  const time = random.pick(STABLE_TIMES.filter((_, row) => row % 2 === 0)) + 1000n;
  const name = random.pick(["a", "b", "z"]);
  const insert = `INSERT INTO ${LONG_DEVICE}(time, ${name}) VALUES (+${time}, 1)`;
  return random.pick([insert, insert, insert, `DELETE FROM ${LONG_DEVICE}.${name} WHERE time <= +${time}`]);
}

/** Calls `pause` after the first rows, and checks the result. Returns where it was served. */
export async function readLong(
  session: Session,
  read: LongRead,
  pause: () => Promise<void>,
  options: ExecuteOptions = {},
): Promise<string> {
  const order = read.isDescending ? " ORDER BY TIME DESC" : "";
  const sql = `SELECT * FROM ${LONG_DEVICE}${order}${read.isLimited ? ` LIMIT ${LIMIT}` : ""}${read.isByDevice ? " ALIGN BY DEVICE" : ""}`;
  const result = await session.execute(sql, options);
  const found: bigint[] = [];
  for await (const { rows, times } of result.batches()) {
    if (found.length === 0) await pause();
    for (let row = 0; times !== undefined && row < rows; row++) found.push(timeAt(times, row));
  }
  check(sql, read, found);
  return result.served;
}

function check(sql: string, { isDescending, isLimited }: LongRead, times: readonly bigint[]): void {
  const sign = isDescending ? -1n : 1n;
  const repeated = times.find((time, row) => row > 0 && sign * time <= sign * (times[row - 1] as bigint));
  if (repeated !== undefined) throw new Violation("a result has no row twice", `${sql}: time ${repeated}`);
  const expected = isDescending ? STABLE_TIMES.toReversed() : STABLE_TIMES;
  const stable = times.filter((time) => STABLE.has(time));
  const missing = expected.slice(0, isLimited ? stable.length : undefined).find((time, row) => stable[row] !== time);
  if (missing !== undefined) throw new Violation("a result lacks no row", `${sql}: time ${missing}`);
  if (isLimited && times.length !== LIMIT)
    throw new Violation("a result ends at its limit", `${sql}: ${times.length} rows`);
}
