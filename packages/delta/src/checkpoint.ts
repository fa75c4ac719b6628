import { RingtideError } from "@ringtide/common";
import { parquetReadObjects } from "hyparquet";
import { parquetWriteBuffer } from "hyparquet-writer";
import type { Action } from "./actions.ts";

type Field = NonNullable<Parameters<typeof parquetWriteBuffer>[0]["schema"]>[number];

const text = (name: string): Field => ({
  name,
  type: "BYTE_ARRAY",
  converted_type: "UTF8",
  repetition_type: "OPTIONAL",
});
const long = (name: string): Field => ({ name, type: "INT64", repetition_type: "OPTIONAL" });
const int = (name: string): Field => ({ name, type: "INT32", repetition_type: "OPTIONAL" });
const yesNo = (name: string): Field => ({ name, type: "BOOLEAN", repetition_type: "OPTIONAL" });
const struct = (name: string, num_children: number): Field => ({ name, num_children, repetition_type: "OPTIONAL" });
const texts = (name: string): readonly Field[] => [
  { ...struct(name, 1), converted_type: "LIST" },
  { name: "list", num_children: 1, repetition_type: "REPEATED" },
  text("element"),
];
const textsByName = (name: string): readonly Field[] => [
  { ...struct(name, 1), converted_type: "MAP" },
  { name: "key_value", num_children: 2, repetition_type: "REPEATED" },
  { ...text("key"), repetition_type: "REQUIRED" },
  text("value"),
];

const FILE = [text("path"), ...textsByName("partitionValues"), long("size"), long("modificationTime")];

/** The columns of a checkpoint. Each row holds one action; its other columns are null. */
const SCHEMA: readonly Field[] = [
  { name: "root", num_children: 5 },
  ...[struct("txn", 3), text("appId"), long("version"), long("lastUpdated")],
  ...[struct("add", 6), ...FILE, yesNo("dataChange"), text("stats")],
  ...[struct("remove", 3), text("path"), long("deletionTimestamp"), yesNo("dataChange")],
  ...[struct("metaData", 8), text("id"), text("name"), text("description")],
  ...[struct("format", 2), text("provider"), ...textsByName("options"), text("schemaString")],
  ...[...texts("partitionColumns"), ...textsByName("configuration"), long("createdTime")],
  ...[struct("protocol", 2), int("minReaderVersion"), int("minWriterVersion")],
];
const COLUMNS = ["txn", "add", "remove", "metaData", "protocol"] as const;

/** Encodes a checkpoint as a Parquet file. */
export function encodeCheckpoint(actions: readonly Action[]): Uint8Array {
  const columnData = COLUMNS.map((name) => ({ name, data: actions.map((action) => withLongs(action[name])) }));
  return new Uint8Array(parquetWriteBuffer({ columnData, schema: [...SCHEMA], statistics: false }));
}

export async function decodeCheckpoint(bytes: Uint8Array, what: string): Promise<readonly Action[]> {
  try {
    const rows = await parquetReadObjects({ file: Uint8Array.from(bytes).buffer });
    return rows.map((row) => withoutLongs(row) as Action);
  } catch (error) {
    throw new RingtideError("DISK_CORRUPT", `${what} is not a valid Delta checkpoint: ${String(error)}`, {
      cause: error,
    });
  }
}

const INTS = new Set(["minReaderVersion", "minWriterVersion"]);

/** Converts numbers to bigints, which the library requires for 64-bit columns. */
function withLongs(value: unknown, name = ""): unknown {
  if (typeof value === "number" && !INTS.has(name)) return BigInt(value);
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inside]) => [key, withLongs(inside, key)]));
}

function withoutLongs(value: unknown): unknown {
  if (typeof value === "bigint") return Number(value);
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  const present = Object.entries(value).filter(([, inside]) => inside !== null && inside !== undefined);
  return Object.fromEntries(present.map(([key, inside]) => [key, withoutLongs(inside)]));
}
