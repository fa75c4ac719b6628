import type { Disk } from "@ringtide/common";
import {
  blockBatch,
  type ColumnBatch,
  columnFromValues,
  DataType,
  encodeBlock,
  FileReader,
  FileWriter,
  NEWEST_ENCODER_VERSION,
  Pack,
  PackBuilder,
  type SeriesOwners,
  type TimeVector,
  timeAt,
  timesFromBigints,
  valueAt,
} from "../src/index.ts";

const { BOOLEAN, DOUBLE, FLOAT, INT32, INT64, TEXT } = DataType;

interface Device {
  readonly id: number;
  readonly slot: number;
  readonly rows: number;
  readonly types: readonly DataType[];
  /** Devices with the same name share a pack. */
  readonly pack?: "regular" | "irregular" | "single";
}

const MIXED = [INT64, TEXT, FLOAT, BOOLEAN];
/** In order of slot and id. */
const DEVICES: readonly Device[] = [
  { id: 7, slot: 1, rows: 5, types: [DOUBLE, DOUBLE, INT32], pack: "regular" },
  { id: 3, slot: 2, rows: 6, types: MIXED, pack: "irregular" },
  { id: 9, slot: 2, rows: 150, types: [DOUBLE, DOUBLE, INT32, TEXT] },
  { id: 1, slot: 4, rows: 1, types: [DOUBLE, DOUBLE, INT32], pack: "regular" },
  { id: 8, slot: 4, rows: 9, types: MIXED, pack: "irregular" },
  { id: 2, slot: 6, rows: 3, types: [INT32], pack: "single" },
  { id: 4, slot: 7, rows: 40, types: [INT64, FLOAT] },
  { id: 5, slot: 9, rows: 70, types: [DOUBLE, DOUBLE, INT32], pack: "regular" },
];

const seriesOf = ({ id, types }: Device) => types.map((_, column) => 10 * id + column);
const ALL_SERIES = DEVICES.toSorted((a, b) => a.id - b.id).flatMap((one) => seriesOf(one).map((id) => ({ id, one })));

export const OWNERS: SeriesOwners = {
  seriesIds: Uint32Array.from(ALL_SERIES, ({ id }) => id),
  deviceIds: Uint32Array.from(ALL_SERIES, ({ one }) => one.id),
  slots: Uint32Array.from(ALL_SERIES, ({ one }) => one.slot),
};

/** Short decimals, values that are no decimals, counters and repeated texts, so that many encodings occur. */
function sampleValue(type: DataType, column: number, n: number) {
  if (type === DOUBLE) return column === 0 ? Math.round(500 + 400 * Math.sin(n / 9)) / 10 : Math.sin(n);
  if (type === FLOAT) return (n % 13) / 4;
  if (type === INT64) return BigInt(n * n);
  if (type === INT32) return Math.floor(n / 20) + (n % 31 === 0 ? 9000 : 0);
  return type === TEXT ? `state ${n % 3}` : n % 3 === 0;
}

function batchOf({ id, rows, types, pack }: Device): ColumnBatch {
  const numbers = Array.from({ length: rows }, (_, row) => 100 * id + row);
  const isRegular = pack === "regular" || types.length === 2;
  // In the irregular pack, some rows have a value only in the first column.
  const isNull = (column: number, n: number) => pack === "irregular" && column > 0 && (n % 4 === 1 || n % 5 === column);
  return {
    rows,
    times: timesFromBigints(numbers.map((n) => BigInt(n * 1000 + (isRegular ? 0 : (n * n) % 700)))),
    columns: types.map((type, column) =>
      columnFromValues(
        type,
        numbers.map((n) => (isNull(column, n) ? null : sampleValue(type, column, n))),
      ),
    ),
  };
}

/** Writes a file with three packs and two devices with blocks of their own, or with `only` one of the devices. */
export async function writePackedFile(disk: Disk, directory: string, name: string, only?: number): Promise<void> {
  const encoderVersion = NEWEST_ENCODER_VERSION;
  const writer = await FileWriter.create(disk, directory, name, { group: 16, index: 1234, encoderVersion });
  const packs = new Map<string, PackBuilder>();
  const devices = DEVICES.filter(({ id }) => id === (only ?? id));
  for (const device of devices) {
    const { id, slot, types, rows, pack } = device;
    const batch = batchOf(device);
    if (pack === undefined) {
      await writer.addDevice(slot, id, seriesOf(device), types, [encodeBlock(batch, encoderVersion)]);
      continue;
    }
    const builder = packs.get(pack) ?? new PackBuilder(0n, types);
    packs.set(pack, builder);
    builder.add(device, seriesOf(device), [{ batch, from: 0, to: rows }]);
    if (device === devices.findLast((other) => other.pack === pack))
      await writer.addPack(builder.finish(encoderVersion));
  }
  await writer.finish();
}

/** Reads every point as "slot device series time value". Throws if a pack has a row without a value. */
export async function pointsIn(disk: Disk, path: string): Promise<ReadonlySet<string>> {
  const points = new Set<string>();
  const reader = await FileReader.open(disk, path);
  try {
    for (const { id, slot } of reader.devices()) {
      const addRow = ({ times, columns }: ColumnBatch, seriesIds: ArrayLike<number>, row: number) => {
        const values = columns.map((column) => valueAt(column, row) ?? null);
        for (const [c, value] of values.entries())
          if (value !== null) points.add(`${slot} ${id} ${seriesIds[c]} ${timeAt(times as TimeVector, row)} ${value}`);
        return values.some((value) => value !== null);
      };
      const content = await reader.contentOf(id);
      if (content instanceof Pack) {
        const member = content.memberOf(id);
        const batch = (await reader.readPack(content)).all();
        for (let row = content.starts[member] ?? 0; row < (content.starts[member + 1] ?? 0); row++)
          if (!addRow(batch, content.seriesIdsOf(member), row)) throw new Error(`device ${id} has an empty row`);
        continue;
      }
      for (const ref of content) {
        const batch = blockBatch(await reader.read(ref));
        for (let row = 0; row < batch.rows; row++) addRow(batch, ref.seriesIds, row);
      }
    }
    return points;
  } finally {
    await reader.close();
  }
}
