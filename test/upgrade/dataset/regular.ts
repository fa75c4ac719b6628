import type { TabletInput } from "@ringtide/client";

/**
 * One million points of typical sensor data: 20 devices with 10,000 rows each, in five types. Each value is derived
 * from the device and the row.
 */
export const DEVICES = 20;
export const ROWS = 10_000;
const FIRST_MS = 1_700_000_000_000;
const STEP_MS = 1000;
const STATES = ["idle", "running", "stopped"];

export const deviceName = (device: number): string => `root.plant.line${device % 4}.machine${device}`;

export const timeOf = (row: number): number => FIRST_MS + row * STEP_MS;

/** The values of a row, in the order of COLUMNS. */
export const valuesAt = (device: number, row: number) =>
  [
    row % (7 + device) !== 0,
    row * 3 - device,
    BigInt(row) * 1_000_000_007n + BigInt(device),
    20 + ((row + device) % 40) / 4,
    STATES[Math.floor(row / 500) % STATES.length] as string,
  ] as const;

export const COLUMNS = [
  { name: "on", type: "BOOLEAN" },
  { name: "pieces", type: "INT32" },
  { name: "energy", type: "INT64" },
  { name: "temperature", type: "DOUBLE" },
  { name: "state", type: "TEXT" },
] as const;

/** Rows [from, to) of a device. */
export function regularTablet(device: number, from: number, to: number): TabletInput {
  const rows = Array.from({ length: to - from }, (_, i) => from + i);
  const values = rows.map((row) => valuesAt(device, row));
  return {
    device: deviceName(device),
    times: rows.map(timeOf),
    columns: COLUMNS.map((column, c) => ({ ...column, values: values.map((ofRow) => ofRow[c] as never) })),
  };
}
