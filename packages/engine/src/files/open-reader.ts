import { type Disk, hasCode, RingtideError } from "@ringtide/common";
import { FileReader } from "@ringtide/tsfile";
import type { FileRecord } from "../store/records.ts";

/**
 * Opens a data file of a group's manifest. Throws DISK_CORRUPT if it is missing, differs from its record, or has a
 * damaged header, directory or trailer.
 */
export async function openReader(disk: Disk, path: string, group: number, record: FileRecord): Promise<FileReader> {
  const reader = await FileReader.open(disk, path).catch((error: unknown) => {
    if (!hasCode(error, "DISK_NOT_FOUND")) throw error;
    throw new RingtideError("DISK_CORRUPT", `${path} is in the manifest but missing`, { cause: error });
  });
  const { maker = group } = record;
  const { meta, sizeBytes } = reader;
  if (meta.group === maker && meta.index === record.index && sizeBytes === record.sizeBytes) return reader;
  await reader.close();
  throw new RingtideError(
    "DISK_CORRUPT",
    `${path} does not match the manifest: found ${sizeBytes} bytes of group ${meta.group}, index ${meta.index}; expected ${record.sizeBytes} bytes of group ${maker}, index ${record.index}`,
  );
}
