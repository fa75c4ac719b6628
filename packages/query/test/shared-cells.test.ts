/* The devices of a tag set share their cells, and adjacent rows of several devices are aggregated as one run. */

import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { clusterOf, devicesOfGroup, openEngines, write } from "./fleet-support.ts";

const ROWS = 3;
const WINDOW = 500;
/** No two points have the same time, and the times of neighbors go up and down. Each value is its time. */
const DEVICES = devicesOfGroup(300).map((path, at) => ({
  path,
  first: ((at * 37) % 300) * ROWS,
  isWide: at % 7 === 0,
}));

it.each(["buffered", "flushed"])("aggregates the %s rows of devices that have their own times", async (state) => {
  const engines = await openEngines();
  for (let row = 0; row < ROWS; row++)
    for (const { path, first, isWide } of DEVICES) {
      const own = ["v", DataType.INT64, [BigInt(first + row)]] as const;
      write(engines, path, BigInt(first + row), own, ...(isWide ? [["w", DataType.DOUBLE, [1]] as const] : []));
    }
  if (state === "flushed") await engines.flush();
  const windows = [0, WINDOW].map((from) => {
    const last = Math.min(from + WINDOW, ROWS * DEVICES.length) - 1;
    const count = last + 1 - from;
    return [BigInt(from), BigInt(last), (count * (from + last)) / 2, BigInt(count)];
  });
  const calls = "first_value(v), last_value(v), sum(v), count(v)";
  // The second statement reads two shapes of devices.
  for (const items of [calls, `${calls}, count(w)`]) {
    const sql = `SELECT ${items} FROM root.g.* GROUP BY ([0, ${2 * WINDOW}), ${WINDOW}ms) ALIGN BY TAGS()`;
    const { rows } = await clusterOf(engines).rows(sql);
    expect(rows.map(({ values }) => values.slice(0, 4))).toEqual(windows);
  }
});
