import { type Disk, RingtideError, readSealedJson, sealedJson } from "@ringtide/common";

/** Identifies a data directory other than the first, which has `identity.json` instead. */
export interface Marker {
  readonly nodeUuid: string;
  readonly id: string;
}

export const MARKER_FILE = "disk.json";

export function markerPath(directory: string): string {
  return `${directory}/${MARKER_FILE}`;
}

/** Returns undefined if the directory has no marker. */
export async function readMarker(disk: Disk, directory: string): Promise<Marker | undefined> {
  const path = markerPath(directory);
  const fields = await readSealedJson(disk, path);
  if (fields === undefined) return undefined;
  const { format, nodeUuid, id } = fields;
  if (format !== 1)
    throw new RingtideError("FORMAT_UNKNOWN", `${path} has format ${String(format)}; this release reads format 1`);
  if (typeof nodeUuid !== "string" || typeof id !== "string")
    throw new RingtideError("DISK_CORRUPT", `${path} has no nodeUuid or no id`);
  return { nodeUuid, id };
}

export function writeMarker(disk: Disk, directory: string, { nodeUuid, id }: Marker): Promise<void> {
  return disk.replaceFile(markerPath(directory), sealedJson({ format: 1, nodeUuid, id }));
}
