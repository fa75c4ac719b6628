import { hasCode } from "@ringtide/common";
import { isPresent } from "../columns.ts";
import type { EncoderVersion } from "../encoding/codes.ts";
import type { Column, ColumnBatch } from "../types.ts";
import type { Copies } from "./copies.ts";
import type { DevicePlace } from "./format.ts";
import { type Pack, PackRows } from "./pack.ts";
import { type BatchRows, type EncodedPack, PackBuilder } from "./pack-builder.ts";
import type { LostRows } from "./salvage-losses.ts";

/** The first version with packs. It is fixed, so that every release salvages a pack into the same bytes. */
export const PACK_ENCODER_VERSION: EncoderVersion = 3;

export interface SalvagedPack {
  /** The number of intact points. */
  readonly points: number;
  readonly lost: readonly LostRows[];
  /** Undefined if no point is intact. */
  readonly encoded: EncodedPack | undefined;
}

/** Returns undefined if `read` finds damage. */
export function unlessCorrupt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!hasCode(error, "DISK_CORRUPT")) throw error;
    return undefined;
  }
}

/** Builds a new pack from the intact columns of `devices`, which are in order of slot and id. */
export async function salvagePack(copies: Copies, pack: Pack, devices: readonly DevicePlace[]): Promise<SalvagedPack> {
  const { batch, intact } = await readIntactColumns(copies, pack);
  const damaged = Array.from(pack.types.keys()).filter((column) => !intact.includes(column));
  const types = batch.columns.map(({ type }) => type);
  const lost: LostRows[] = [];
  let builder: PackBuilder | undefined;
  let points = 0;
  let member = -1;
  for (const device of devices) {
    member = pack.memberOf(device.id, member + 1);
    if (member < 0) {
      lost.push({ deviceId: device.id });
      continue;
    }
    if (damaged.length > 0) lost.push(lossOf(pack, member, damaged));
    const kept = rowsWithValues(batch, pack.starts[member] as number, pack.starts[member + 1] as number);
    if (kept.points === 0) continue;
    points += kept.points;
    const seriesIds = intact.map((column) => pack.seriesId(member, column));
    builder ??= new PackBuilder(pack.base, types);
    builder.add(device, seriesIds, kept.parts);
  }
  return { points, lost, encoded: builder?.finish(PACK_ENCODER_VERSION) };
}

/** `intact` has the pack's column for each column of the batch. No column is intact if the times are lost. */
async function readIntactColumns(
  copies: Copies,
  pack: Pack,
): Promise<{ readonly batch: ColumnBatch; readonly intact: readonly number[] }> {
  const { header, bodyOffset, base } = pack;
  const body = await copies.unproven(0, bodyOffset, header.bodyBytes);
  for (let c = 0; c < header.columnCount; c++)
    await copies.repair(body, bodyOffset, {
      start: header.columnStart(c),
      length: header.columnBytes(c),
      crc: header.columnCrc(c),
    });
  const rows = new PackRows(pack, body, "");
  const offsets = unlessCorrupt(() => rows.times());
  const intact: number[] = [];
  const columns: Column[] = [];
  for (let c = 0; offsets !== undefined && c < pack.types.length; c++) {
    const column = unlessCorrupt(() => rows.column(c));
    if (column === undefined) continue;
    intact.push(c);
    columns.push(column);
  }
  return { batch: { rows: header.rows, times: offsets && { base, offsets }, columns }, intact };
}

function lossOf(pack: Pack, member: number, columns: readonly number[]): LostRows {
  return {
    deviceId: pack.deviceIds[member] as number,
    known: {
      seriesIds: columns.map((column) => pack.seriesId(member, column)),
      from: pack.base + BigInt(pack.firstTimes[member] as number),
      to: pack.base + BigInt(pack.lastTimes[member] as number),
      points: columns.reduce((sum, column) => sum + Math.min(pack.rowsOf(member), pack.count(column)), 0),
    },
  };
}

/** The rows in [from, to) that still have a value. Readers rely on a pack having no empty rows. */
function rowsWithValues(
  batch: ColumnBatch,
  from: number,
  to: number,
): { readonly parts: readonly BatchRows[]; readonly points: number } {
  const parts: BatchRows[] = [];
  let points = 0;
  let start = from;
  for (let row = from; row <= to; row++) {
    const before = points;
    if (row < to) for (const column of batch.columns) if (isPresent(column, row)) points++;
    if (points > before) continue;
    if (row > start) parts.push({ batch, from: start, to: row });
    start = row + 1;
  }
  return { parts, points };
}
