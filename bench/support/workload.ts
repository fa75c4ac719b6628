import { gaussian, seeded } from "./data-kinds.ts";

/**
 * The tablet workload: 100 devices in 10 storage groups, with 10 DOUBLE series per device. A tablet has 1,000 rows, 1 s
 * apart. One pass writes 10 tablets per device and 100 for device 0: 10.9 M points in total.
 *
 * Values are random walks with Gaussian steps (σ = 1), rounded to two decimals.
 */
export const WORKLOAD = {
  devices: 100,
  storageGroups: 10,
  series: 10,
  rows: 1000,
  stepMs: 1000,
  tabletsPerDevice: 10,
  tabletsOfDevice0: 100,
  connections: 4,
  startMs: 1_700_000_000_000,
} as const;

export const SERIES_NAMES: readonly string[] = Array.from({ length: WORKLOAD.series }, (_, i) => `s${i}`);

export interface TabletPlan {
  readonly device: number;
  /** The tablet's index among its device's tablets, in time order. */
  readonly position: number;
}

/** Each benchmark has its own storage groups, so that several can run repeatedly on one cluster. */
export type BenchName = "ingest" | "query" | "catchup" | "elections" | "growth" | "elastic";

/** Returns a benchmark's storage groups as prefixes for a FROM clause. */
export function groupsOf(bench: BenchName): string {
  return Array.from({ length: WORKLOAD.storageGroups }, (_, group) => `root.${bench}_sg${group}`).join(", ");
}

export function deviceName(bench: BenchName, device: number): string {
  return `root.${bench}_sg${device % WORKLOAD.storageGroups}.d${device}`;
}

/** Returns one connection's tablets of a pass in sending order: by time, then by device. */
export function passOf(connection: number, connections: number): TabletPlan[] {
  const plans: TabletPlan[] = [];
  for (let position = 0; position < WORKLOAD.tabletsOfDevice0; position++) {
    for (let device = 0; device < WORKLOAD.devices; device++) {
      if (device % connections !== connection) continue;
      if (device === 0 || position < WORKLOAD.tabletsPerDevice) plans.push({ device, position });
    }
  }
  return plans;
}

export const POINTS_PER_PASS =
  ((WORKLOAD.devices - 1) * WORKLOAD.tabletsPerDevice + WORKLOAD.tabletsOfDevice0) * WORKLOAD.rows * WORKLOAD.series;

/** Generates a device's random walks, indexed as [series][row]. */
export function walksOf(device: number): Float64Array[] {
  const tablets = device === 0 ? WORKLOAD.tabletsOfDevice0 : WORKLOAD.tabletsPerDevice;
  return SERIES_NAMES.map((_, series) => {
    const random = seeded(device * 1000 + series + 1);
    let level = 100;
    return Float64Array.from({ length: tablets * WORKLOAD.rows }, () => {
      level += gaussian(random);
      return Math.round(level * 100) / 100;
    });
  });
}
