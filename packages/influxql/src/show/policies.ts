import { columnFromValues, DataType } from "@ringtide/tsfile";
import type { Context, Table } from "../context.ts";
import { listDatabases, type PolicyName, requireDatabase } from "../names/databases.ts";
import { textTable } from "./tables.ts";

export async function showDatabases({ query }: Context): Promise<Table> {
  const rows = (await listDatabases(query)).map(({ name }) => [name]);
  return { ...textTable("databases", ["name"], rows), keepsEmpty: true };
}

export async function showPolicies(database: PolicyName, { query }: Context): Promise<Table> {
  const { policies, defaultPolicy } = await requireDatabase(query, database);
  const names = policies.map(({ name }) => name);
  const durations = policies.map(({ ttlMs }) => durationText(ttlMs));
  const shardDurations = policies.map(({ shardDurationMs }) => durationText(shardDurationMs));
  const replicas = policies.map(({ replication }) => replication);
  const isDefault = names.map((name) => name === defaultPolicy);
  const columns = [
    columnFromValues(DataType.TEXT, names),
    columnFromValues(DataType.TEXT, durations),
    columnFromValues(DataType.TEXT, shardDurations),
    columnFromValues(DataType.INT32, replicas),
    columnFromValues(DataType.BOOLEAN, isDefault),
  ];
  return {
    name: undefined,
    columns: ["name", "duration", "shardGroupDuration", "replicaN", "default"],
    types: ["TEXT", "TEXT", "TEXT", "INT32", "BOOLEAN"],
    keepsEmpty: true,
    batches: [{ rows: names.length, times: undefined, columns }],
  };
}

/** Writes a duration as Go does, such as `168h0m0s`. `0s` means forever. */
export function durationText(ms: number | undefined): string {
  if (ms === undefined || ms === 0) return "0s";
  if (ms < 1000) return `${ms}ms`;
  const [hours, minutes] = [Math.floor(ms / 3_600_000), Math.floor(ms / 60_000) % 60];
  return `${hours > 0 ? `${hours}h` : ""}${ms >= 60_000 ? `${minutes}m` : ""}${(ms % 60_000) / 1000}s`;
}
