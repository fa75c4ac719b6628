import { writeFileSync } from "node:fs";
import { constants, zstdCompressSync } from "node:zlib";

/** A missing value, in plans and in the drivers' output. */
export const NULL = "~";

export const hexOf = (text: string): string => Buffer.from(text).toString("hex");
const textOf = (hex: string): string => Buffer.from(hex, "hex").toString();

/**
 * Converts a point from the drivers' format to JSON. They print device, measurement, type, time and value, separated by
 * tabs, with texts in hex. A table's device is `table|tag=hex|tag=~`, or `database.table|...` from a server.
 */
function lineOf(point: string): string {
  const [device = "", measurement, type, time, value = ""] = point.split("\t");
  const isText = type === "TEXT" || type === "STRING";
  return `${JSON.stringify([deviceOf(device), measurement, type, time, isText ? textOf(value) : value])}\n`;
}

function deviceOf(device: string): unknown {
  if (device.startsWith("root.")) return device;
  const [name = "", ...pairs] = device.split("|");
  const tags = pairs.map((pair) => pair.split("=")).map(([tag, hex = ""]) => [tag, hex === NULL ? null : textOf(hex)]);
  const [table, database] = name.split(".").reverse();
  return { database, table, tags: Object.fromEntries(tags) };
}

export function linesOf(text: string): string[] {
  return text.split("\n").filter((line) => line !== "");
}

export function writeExpected(path: string, points: readonly string[]): void {
  const params = { [constants.ZSTD_c_compressionLevel]: points.length > 100_000 ? 9 : 19 };
  writeFileSync(path, zstdCompressSync(points.map(lineOf).join(""), { params }));
}
