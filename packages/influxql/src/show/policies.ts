import { columnFromValues, DataType } from "@ringtide/tsfile";
import type { Context, Table } from "../context.ts";
import { DEFAULT_POLICY, listPolicies, type PolicyName, policiesOf } from "../names/databases.ts";
import { textTable } from "./tables.ts";

export async function showDatabases({ query }: Context): Promise<Table> {
  const names = new Set((await listPolicies(query)).map(({ database }) => database));
  const rows = Array.from(names, (name) => [name]);
  return { ...textTable("databases", ["name"], rows), keepsEmpty: true };
}

/** Every database has the default policy, even before something is written to it. */
export async function showPolicies(name: PolicyName, { query }: Context): Promise<Table> {
  const ttls = new Map<string, number | undefined>([[DEFAULT_POLICY, undefined]]);
  for (const { policy, ttlMs } of await policiesOf(query, name)) ttls.set(policy, ttlMs);
  const names = Array.from(ttls.keys());
  const all = <T>(value: T) => names.map(() => value);
  const isDefault = names.map((policy) => policy === DEFAULT_POLICY);
  const columns = [
    columnFromValues(DataType.TEXT, names),
    columnFromValues(DataType.TEXT, Array.from(ttls.values(), durationText)),
    // Ringtide has no shard groups, and replicates per cluster. These are the values of a new InfluxDB database.
    columnFromValues(DataType.TEXT, all("168h0m0s")),
    columnFromValues(DataType.INT32, all(1)),
    columnFromValues(DataType.BOOLEAN, isDefault),
  ];
  return {
    name: undefined,
    columns: ["name", "duration", "shardGroupDuration", "replicaN", "default"],
    types: ["TEXT", "TEXT", "TEXT", "INT32", "BOOLEAN"],
    batches: [{ rows: names.length, times: undefined, columns }],
  };
}

/** Writes a duration as Go does, such as `168h0m0s`. `0s` means forever. */
function durationText(ms: number | undefined): string {
  if (ms === undefined) return "0s";
  if (ms < 1000) return `${ms}ms`;
  const [hours, minutes] = [Math.floor(ms / 3_600_000), Math.floor(ms / 60_000) % 60];
  return `${hours > 0 ? `${hours}h` : ""}${ms >= 60_000 ? `${minutes}m` : ""}${(ms % 60_000) / 1000}s`;
}
