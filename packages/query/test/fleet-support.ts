import { Deadline } from "@ringtide/common";
import type { SeriesProperties } from "@ringtide/engine";
import { executeQuery, type QueryResult, type QueryStatement } from "@ringtide/query";
import { parse } from "@ringtide/sql";
import { columnFromValues, type DataType, timesFromBigints, type Value } from "@ringtide/tsfile";
import { onTestFinished } from "vitest";
import { Engines } from "./support/engines.ts";
import { GROUPS, groupOf, TestCluster } from "./support/test-cluster.ts";

export async function openEngines(): Promise<Engines> {
  const engines = await Engines.open();
  onTestFinished(() => engines.close());
  return engines;
}

export function clusterOf({ engines }: Engines, settings: Partial<TestCluster> = {}): TestCluster {
  return Object.assign(new TestCluster(engines, ["root.g"]), settings);
}

/** Sorted paths that all belong to one group. */
export function devicesOfGroup(count: number, prefix = "root.g.d", group = GROUPS[0]): string[] {
  const devices: string[] = [];
  for (let at = 0; devices.length < count; at++)
    if (groupOf(`${prefix}${at}`) === group) devices.push(`${prefix}${at}`);
  return devices.sort();
}

export type TestColumn = readonly [measurement: string, type: DataType, values: readonly (Value | undefined)[]];

/** Writes rows with consecutive times. */
export function write(engines: Engines, device: string, from: bigint, ...columns: readonly TestColumn[]): void {
  const rows = columns[0]?.[2].length ?? 0;
  engines.insert(
    device,
    columns.map(([measurement]) => measurement),
    {
      rows,
      times: timesFromBigints(Array.from({ length: rows }, (_, row) => from + BigInt(row))),
      columns: columns.map(([, type, values]) => columnFromValues(type, values)),
    },
  );
}

export function alter(engines: Engines, device: string, measurement: string, properties: SeriesProperties): void {
  const alteration = { kind: "upsert", ...properties } as const;
  engines.apply(engines.engineOf(device), { kind: "alterSeries", path: `${device}.${measurement}`, alteration });
}

/** Runs a query for a caller that accepts batches with the rows of several devices. */
export function mixedQuery(cluster: TestCluster, sql: string): Promise<QueryResult> {
  return executeQuery(parse(sql, { precision: "ms", zone: "UTC" }) as QueryStatement, cluster, {
    now: 1000n,
    maxMemoryBytes: cluster.maxMemoryBytes,
    deadline: new Deadline(cluster.clock, 1000),
    signal: new AbortController().signal,
    precision: "ms",
    zone: "UTC",
    mixesDevices: true,
  });
}
