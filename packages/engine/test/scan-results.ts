import { assert } from "@ringtide/common";
import { type ColumnBatch, type ColumnStatistics, type Point, sliceBatch } from "@ringtide/tsfile";
import type { EngineReader } from "../src/api.ts";
import type { DevicesRequest, DeviceVisitor } from "../src/scans.ts";
import { rowsOf } from "./support/blocks.ts";

/** What a scan has reported about one device. */
export interface ScannedDevice {
  readonly isSkipped: boolean;
  readonly rows: ReturnType<typeof rowsOf>;
  /** Rows and statistics in the order of their arrival. */
  readonly pieces: (ColumnBatch | { series: number; base: bigint; statistics: ColumnStatistics })[];
}

/** Returns a visitor that fills `found`, by position in the request. */
export function visitorOf(devices: number): { visitor: DeviceVisitor; found: (ScannedDevice | undefined)[] } {
  const found = new Array<ScannedDevice | undefined>(devices).fill(undefined);
  let current: ScannedDevice;
  const add = (device: number, isSkipped: boolean): ScannedDevice => {
    assert(found[device] === undefined, "a device is visited once");
    found[device] = { isSkipped, rows: [], pieces: [] };
    return found[device];
  };
  const visitor: DeviceVisitor = {
    begin: (device) => {
      current = add(device, false);
    },
    statistics: (series, base, statistics) => void current.pieces.push({ series, base, statistics }),
    takesSharedRows: true,
    rows: (shared, from, to) => {
      const batch = sliceBatch(shared, from, to);
      current.pieces.push(batch);
      current.rows.push(...rowsOf([batch]));
      return undefined;
    },
    end: () => true,
    skipped: (device) => void add(device, true),
  };
  return { visitor, found };
}

export async function scanned(
  engine: EngineReader,
  request: DevicesRequest,
  more: Partial<DeviceVisitor> = {},
): Promise<(ScannedDevice | undefined)[]> {
  const { visitor, found } = visitorOf(request.devices.length);
  await engine.scanDevices(request, { ...visitor, ...more });
  return found;
}

/** The last points by device and series. */
export async function lastOf(engine: EngineReader, request: DevicesRequest): Promise<(Point[] | "skipped")[]> {
  const found = request.devices.map((): Point[] | "skipped" => []);
  await engine.lastOfDevices(request, {
    point: (device, series, time, value) => {
      const points = found[device];
      assert(Array.isArray(points), "a skipped device has no points");
      points[series] = { time, value };
    },
    skipped: (device) => {
      found[device] = "skipped";
    },
  });
  return found;
}
