import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { EPOCH_MS } from "../src/index.ts";
import { amount, SeededRandom, seeds } from "../src/testing/index.ts";
import { create, running } from "./support/continuous.ts";

const DAY = 86_400_000;
const QUARTER = 900_000;
const START = EPOCH_MS + DAY;
const REPAIR_MS = 25_000;

const QUERIES = {
  hourly: "SELECT consumption(wh) INTO root.NAME.d(v) FROM root.raw.d RANGE GROUP BY time(1h)",
  daily: "SELECT consumption(wh) INTO root.NAME.d(v) FROM root.raw.d RANGE GROUP BY time(1d)",
  chained: "SELECT sum(v) INTO root.NAME.d(v) FROM root.hourly.d RANGE GROUP BY time(1d)",
};

/** The readings of a meter that counts the measured energy of a solar array. The file names its source. */
function readings(): readonly { readonly time: number; readonly wh: number }[] {
  const lines = readFileSync(new URL("fixtures/solar-energy.txt", import.meta.url), "utf8").split("\n");
  let wh = 5_000_000;
  return lines
    .filter((line) => /^\d/.test(line))
    .flatMap((line) => line.split(" "))
    .map((energy, at) => {
      wh += Number(energy);
      // Meters are not read exactly at the ends of windows.
      return { time: START + at * QUARTER + 420_000, wh };
    });
}

it.each(seeds(amount(1, 10)))(
  "90 days of a solar array, delivered up to a week late, add up: seed %i",
  async (seed) => {
    const random = new SeededRandom(seed);
    const at = await running();
    const all = readings();
    const insert = (rows: typeof all) =>
      at.sql(`INSERT INTO root.raw.d(time, wh) VALUES ${rows.map(({ time, wh }) => `(${time}, ${wh})`).join()}`);
    await at.sql("CREATE TIMESERIES root.raw.d.wh DOUBLE");
    for (const [name, text] of Object.entries(QUERIES))
      await at.sql(create(name, text.replace("NAME", name).replace("RANGE", "")));
    const deliveries: { readonly atMs: number; readonly rows: typeof all }[] = [];
    for (let first = 0; first < all.length; ) {
      const rows = all.slice(first, first + 1 + random.below(200));
      const endMs = rows.at(-1)?.time ?? 0;
      const atMs = endMs + random.between(0, 5 * DAY);
      // A gateway sends zeros first, or one wrong reading, and the correct rows later.
      const wrong = random.pick([[], [], rows.map((row) => ({ ...row, wh: 0 })), [{ time: endMs, wh: 99_999_999 }]]);
      if (wrong.length > 0) deliveries.push({ atMs: random.between(endMs, atMs), rows: wrong });
      deliveries.push({ atMs, rows });
      first += rows.length;
    }
    deliveries.sort((a, b) => a.atMs - b.atMs);
    const deleteDays = (from: number, to: number) =>
      at.notes(`DELETE FROM root.raw.d.wh WHERE time >= ${START + from * DAY} AND time < ${START + to * DAY}`);
    while (deliveries.length > 0 || at.nowMs() < START + 90 * DAY) {
      await at.switchOff(random.between(DAY, 2 * DAY));
      while ((deliveries[0]?.atMs ?? Number.NaN) <= at.nowMs()) await insert(deliveries.shift()?.rows ?? []);
      await at.cluster.run(random.pick([0, 12_000]));
    }
    await deleteDays(20.5, 23.4);
    const [undo = ""] = /UNDO DELETION \d+/.exec(await deleteDays(40.4, 45.6)) ?? [];
    await at.cluster.run(REPAIR_MS);
    await at.sql(undo);
    await at.cluster.run(REPAIR_MS);

    const range = `WHERE time >= ${START} AND time < ${START + 90 * DAY}`;
    const stored = async (name: string) =>
      (await at.rows(`SELECT v FROM root.${name}.d ${range}`)).flatMap((row) => row.split(" ").map(Number));
    const results = new Map<string, readonly number[]>();
    for (const [name, text] of Object.entries(QUERIES)) {
      await at.sql(text.replace("NAME", `whole_${name}`).replace("RANGE", range));
      results.set(name, await stored(name));
      expect(results.get(name), name).toEqual((await stored(`whole_${name}`)).map((value) => expect.closeTo(value, 5)));
    }
    const total = Number(all.at(-1)?.wh) - Number(all[0]?.wh);
    expect(Number(await at.rows("SELECT sum(v) FROM root.chained.d"))).toBeCloseTo(total, 3);

    for (const month of [0, 1, 2]) {
      await deleteDays(30 * month, 30 * month + 30);
      await at.switchOff(DAY);
      await at.cluster.run(REPAIR_MS);
      for (const name of results.keys())
        expect(await stored(name), `${name}, month ${month}`).toEqual(results.get(name));
    }
    expect(await at.rows("SELECT wh FROM root.raw.d")).toEqual([]);
    expect(await at.doctor()).toEqual([]);
  },
);
