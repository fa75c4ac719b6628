/* Rows with gaps, NaN and missing tags, around changes of time zone offsets, and the comparison of results. */
import type { Session } from "@ringtide/client";
import type { SeededRandom } from "@ringtide/testkit/testing";
import type pg from "pg";
import { textRows } from "../support.ts";

/** Each zone, and a time at which its offset changes or is not a whole number of hours. */
export const ZONES: Readonly<Record<string, string>> = {
  UTC: "1970-01-01T00:00Z",
  "Europe/Berlin": "2024-10-27T01:00Z",
  "America/New_York": "2024-03-10T07:00Z",
  "Asia/Kathmandu": "2024-12-31T18:15Z",
  "Australia/Lord_Howe": "2024-04-06T15:00Z",
  "America/St_Johns": "2010-03-14T03:31Z",
  "Africa/Monrovia": "1971-06-01T00:44:30Z",
};

/** One pump has two rows, and one has none. */
export const FILES = { "assets.csv": "pump,maker,power\np1,acme,5\np1,bolt,7\np2,acme,9\np9,core,1\n" };

const DEVICES = [
  ["p1", "north"],
  ["p1", "south"],
  ["p2", "north"],
  ["north", "p2"],
  ["p3", undefined],
  [undefined, undefined],
];

const FIELDS: readonly [string, string, (random: SeededRandom) => string][] = [
  // Sums of quarters are exact in any order.
  ["flow", "DOUBLE", (random) => (random.chance(0.01) ? "NaN" : `${random.below(400) / 4 - 20}`)],
  ["heat", "FLOAT", (random) => `${random.below(100) / 2}`],
  ["starts", "INT32", (random) => `${random.below(50) - 10}`],
  ["total", "INT64", (random) => `${BigInt(random.below(1000)) + (random.chance(0.02) ? 2n ** 62n : 0n)}`],
  ["state", "TEXT", (random) => random.pick(["'on'", "'off'", "'idle'"])],
];

/** Many times are on the boundary of a bucket, or one millisecond beside it. */
export function randomTimeMs(random: SeededRandom): number {
  const stepMs = random.pick([7000, 60_000, 900_000, 900_000, 3_600_000, 21_600_000]);
  return (
    Date.parse(random.pick(Object.values(ZONES))) + (random.below(13) - 6) * stepMs + random.pick([0, 0, 0, 1, -1])
  );
}

/** Writes plant.pumps and plant.valves. Returns the statements that create a copy in PostgreSQL. */
export async function writeRows(session: Session, random: SeededRandom): Promise<string> {
  const copy = [
    "CREATE SCHEMA plant; CREATE SCHEMA files; CREATE TABLE files.assets (pump text, maker text, power int8)",
    "INSERT INTO files.assets VALUES ('p1', 'acme', 5), ('p1', 'bolt', 7), ('p2', 'acme', 9), ('p9', 'core', 1)",
  ];
  for (const [table, count] of Object.entries({ pumps: 150, valves: 20 })) {
    copy.push(`CREATE TABLE plant.${table} (time timestamptz, _device text, pump text, site text,
      flow float8, heat float4, starts int4, total int8, state text)`);
    for (const [index, [pump, site]] of DEVICES.entries()) {
      const device = `root.plant.${table}${pump ? `.pump:${pump}` : ""}${site ? `.site:${site}` : ""}`;
      const tags = [device, pump, site].map((text) => (text ? `'${text}'` : "NULL"));
      const fields = FIELDS.toSpliced(DEVICES.length - 1 - index, 1);
      const names = fields.map(([name]) => name);
      for (const [name, type] of fields)
        await session.execute(`CREATE TIMESERIES ${device}.${name} WITH DATATYPE=${type}`);
      const rows: string[] = [];
      for (const timeMs of new Set(Array.from({ length: count }, () => randomTimeMs(random)))) {
        const values = fields.map(([, , draw]) => (random.chance(0.6) ? draw(random) : "NULL"));
        if (values.every((value) => value === "NULL")) continue;
        rows.push(`(${timeMs}, ${values})`);
        copy.push(`INSERT INTO plant.${table} (time, _device, pump, site, ${names})
          VALUES ('${new Date(timeMs).toISOString()}', ${tags}, ${values.join().replace("NaN", "'NaN'")})`);
      }
      await session.execute(`INSERT INTO ${device}(time, ${names}) VALUES ${rows}`);
      if (table === "pumps" && index === 2) await session.execute("FLUSH");
    }
  }
  return copy.join(";");
}

/** The sorted rows. Integers are exact, and other numbers have 12 digits. */
export async function resultOf(client: pg.Client, sql: string, values: unknown[] = []): Promise<string[]> {
  const rounded = (value: string | null): string =>
    /^-?\d+(\.\d+|[\d.]*e.\d+)$|^-0$/.test(`${value}`) ? `${Number(Number(value).toPrecision(12))}` : `${value}`;
  return (await textRows(client, sql, values)).map((row) => row.map(rounded).join("|")).sort();
}

export async function planOf(client: pg.Client, sql: string, values: unknown[] = []): Promise<string> {
  return (await textRows(client, `EXPLAIN ${sql}`, values)).join("\n");
}

export const AGGREGATED = /Ringtide: SELECT \w+\(/;
