import { ByteReader, ByteWriter, concatBytes, type Disk, type Pacer } from "@ringtide/common";
import { openBlock } from "@ringtide/tsfile";
import { partsOf } from "../snapshot/manifest.ts";
import { type BlockSource, blockSource, type Deletion } from "../sources/source.ts";
import { decodeDeletion, decodeDevice, encodeDeletion, encodeDevice, type StoredDevice } from "../store/records.ts";
import type { StoreEntry } from "../store/store.ts";

/*
 * The state file of a trash folder has the container format of a snapshot's, with one record per device.
 * A record is divided into entries, whose one-byte key is 1 if more of the record follows.
 */

/** What a trash folder knows of a device, apart from its rows in data files. */
export interface DeviceRecord {
  readonly device: StoredDevice;
  /** Oldest first. */
  readonly deletions: readonly Deletion[];
  /** The blocks of the memtable, oldest first. */
  readonly blocks: readonly BlockSource[];
}

const ENTRY_BYTES = 512 * 1024;
const CONTINUES = Uint8Array.of(1);
const ENDS = Uint8Array.of(0);

export function* entriesOfRecord({ device, deletions, blocks }: DeviceRecord): Generator<StoreEntry> {
  const writer = new ByteWriter(512).u53(device.id).bytes(encodeDevice(device));
  writer.u32(deletions.length);
  for (const deletion of deletions) writer.u53(deletion.index).bytes(encodeDeletion(deletion));
  writer.u32(blocks.length);
  for (const { index, seriesIds, bytes } of blocks) {
    writer.u53(index).u32(seriesIds.length);
    for (const id of seriesIds) writer.u53(id);
    writer.bytes(bytes);
  }
  const record = writer.view();
  for (let at = 0; at < record.length; at += ENTRY_BYTES)
    yield [at + ENTRY_BYTES < record.length ? CONTINUES : ENDS, record.subarray(at, at + ENTRY_BYTES)];
}

/** Throws DISK_CORRUPT if the file is damaged. */
export async function* readRecords(disk: Disk, path: string, pacer: Pacer): AsyncGenerator<DeviceRecord> {
  const file = await disk.open(path, "read");
  try {
    const parts: Uint8Array[] = [];
    for await (const { entries } of partsOf(file, path, () => pacer.pace()))
      for (const [key, value] of entries) {
        parts.push(value);
        if (key[0] === ENDS[0]) yield decodeRecord(new ByteReader(concatBytes(parts.splice(0)), path));
      }
  } finally {
    await file.close();
  }
}

function decodeRecord(reader: ByteReader): DeviceRecord {
  const device = decodeDevice(reader.u53(), reader.bytes());
  const deletions = Array.from({ length: reader.count(12) }, () =>
    decodeDeletion({ index: reader.u53(), deviceId: device.id }, reader.bytes()),
  );
  const blocks = Array.from({ length: reader.count(16) }, () => {
    const index = reader.u53();
    const seriesIds = Array.from({ length: reader.count(8) }, () => reader.u53());
    const bytes = reader.bytes();
    return blockSource(index, seriesIds, openBlock(bytes), bytes);
  });
  reader.end();
  return { device, deletions, blocks };
}
