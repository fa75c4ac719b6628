import { readFileSync } from "node:fs";
import { join } from "node:path";
import { zstdDecompressSync } from "node:zlib";
import { createDisk } from "@ringtide/common/node";
import { type Value, valueAt } from "@ringtide/tsfile";
import { deviceOf, measurementOf } from "../src/folder/names.ts";
import { findFiles, pointsIn, type SeriesOptions } from "../src/index.ts";

/** Files from IoTDB's writers and servers; see the README there. `TSFILES` selects another directory. */
export const FIXTURES = process.env["TSFILES"] ?? join(import.meta.dirname, "../../../test/fixtures/tsfiles");

/** Values by Ringtide path and timestamp. */
export type Series = Map<string, Map<bigint, Value>>;

interface TableDevice {
  readonly database?: string;
  readonly table: string;
  readonly tags: Readonly<Record<string, string | null>>;
}

type Line = readonly [device: string | TableDevice, measurement: string, type: string, time: string, value: string];

function parsed(type: string, text: string): Value {
  if (type === "BOOLEAN") return text === "true";
  if (type === "INT32" || type === "DATE") return Number(text);
  if (type === "INT64" || type === "TIMESTAMP") return BigInt(text);
  if (type === "BLOB") return `0x${text}`;
  if (type === "FLOAT") return Buffer.from(text, "hex").readFloatBE();
  return type === "DOUBLE" ? Buffer.from(text, "hex").readDoubleBE() : text;
}

function put(series: Series, path: string, time: bigint, value: Value): void {
  series.set(path, (series.get(path) ?? new Map<bigint, Value>()).set(time, value));
}

/** Returns the values that IoTDB itself read, without unsupported types. */
export function expectedIn(path: string, database = "db"): Series {
  const series: Series = new Map();
  const lines = zstdDecompressSync(readFileSync(path)).toString().split("\n");
  for (const line of lines.filter((one) => one !== "")) {
    const [named, measurement, type, time, value] = JSON.parse(line) as Line;
    if (type === "OBJECT") continue;
    const device =
      typeof named === "string"
        ? deviceOf([named], undefined, database)
        : deviceOf([named.table, ...Object.values(named.tags)], Object.keys(named.tags), named.database ?? database);
    put(series, `${device.path}.${measurementOf(device, measurement)}`, BigInt(time), parsed(type, value));
  }
  return series;
}

/** Reads all points at or below a path (later values win), and lists what was skipped. */
export async function readAll(source: string, options: Partial<SeriesOptions> = {}) {
  const disk = createDisk();
  const series: Series = new Map();
  const missed: string[] = [];
  for (const { target, database = "db", release } of await findFiles(disk, [source]))
    for await (const found of pointsIn(disk, target, { database, release, ...options })) {
      if (found.is === "foreign") missed.push(`${found.path} ${found.type}`);
      if (found.is === "damage") missed.push(found.error.message);
      if (found.is !== "points") continue;
      for (const [row, time] of found.times.entries()) {
        const value = valueAt(found.column, row);
        if (value !== null) put(series, `${found.device}.${found.measurement}`, time, value);
      }
    }
  return { series, missed };
}

/** FREQ sums cosines, and the last bits of a sum depend on the order of its terms. */
function areAlike(path: string, found: Value | undefined, wanted: Value | undefined, scale: number): boolean {
  if (Object.is(found, wanted)) return true;
  return path.includes("_FREQ_") && Math.abs(Number(found) - Number(wanted)) <= scale * 1e-12;
}

/** Returns the first difference in each series. */
export function differences(found: Series, wanted: Series): readonly string[] {
  return Array.from(new Set([...found.keys(), ...wanted.keys()])).flatMap((path) => {
    const [ours = new Map<bigint, Value>(), theirs = new Map<bigint, Value>()] = [found.get(path), wanted.get(path)];
    const scale = Math.max(...Array.from(theirs.values(), (value) => Math.abs(Number(value))));
    const times = [...ours.keys(), ...theirs.keys()];
    const time = times.find((one) => !areAlike(path, ours.get(one), theirs.get(one), scale));
    return time === undefined ? [] : [`${path} at ${time}: ${ours.get(time)}, and IoTDB has ${theirs.get(time)}`];
  });
}
