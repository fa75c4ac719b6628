import { sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { type BesidesOptions, besides } from "../besides.ts";

/** Devices of the source cluster, enough to cover all of its groups. */
export const DEVICES = Array.from({ length: 12 }, (_, i) => `root.plant${i % 2}.d${i}`);
const MEASUREMENTS = ["a", "b", "c"];
const TYPES = ["INT64", "DOUBLE", "TEXT"] as const;
/** Few enough timestamps that many rows are overwritten. */
const TIMES = 400;
const MAX_ROWS = 8;

/**
 * Writes, overwrites and deletes rows, and alters, deletes and recreates series with any type, until `stop` is aborted.
 * Each statement may be rejected or lost.
 */
export async function writeAtSource(options: BesidesOptions, thinkMs: number): Promise<void> {
  const { clock, random, stop } = options;
  while (!stop.aborted) {
    await besides(options, statement(random));
    await sleep(clock, random.between(0, 2 * thinkMs), stop).catch(() => undefined);
  }
}

function alteration(random: SeededRandom): string {
  const [key, value] = [random.pick(["k", "l"]), random.below(5)];
  return random.pick([
    `UPSERT TAGS(${key}=${value})`,
    `UPSERT ALIAS=x${value} ATTRIBUTES(m=${value})`,
    `DROP ${key}, m`,
    `RENAME ${key} TO n`,
  ]);
}

function statement(random: SeededRandom): string {
  const device = random.pick(DEVICES);
  const measurement = random.pick(MEASUREMENTS);
  const from = random.below(TIMES);
  const kind = random.unit();
  if (kind < 0.03) return `DELETE TIMESERIES ${device}.${measurement}`;
  if (kind < 0.06) return `CREATE TIMESERIES ${device}.${measurement} WITH DATATYPE=${random.pick(TYPES)}`;
  if (kind < 0.07) return `DELETE STORAGE GROUP root.plant${random.below(2)}`;
  if (kind < 0.16) {
    const path = random.pick([`${device}.${measurement}`, `${device}.*`, "root.plant0.**"]);
    return `DELETE FROM ${path} WHERE time >= ${from} AND time <= ${from + random.below(60)}`;
  }
  if (kind < 0.18) return "FLUSH";
  if (kind < 0.3) return `ALTER TIMESERIES ${device}.${measurement} ${alteration(random)}`;
  const rows = Array.from({ length: 1 + random.below(MAX_ROWS) }, (_, i) => `(${from + i}, ${random.below(1000)})`);
  return `INSERT INTO ${device}(time, ${measurement}) VALUES ${rows.join(", ")}`;
}
