import { crc32c, utf8Bytes, utf8Text } from "./bytes.ts";
import { asRingtideError, RingtideError } from "./errors.ts";
import type { Disk } from "./ports/disk.ts";

/*
 * Small JSON files end with the field `checksum`, the CRC-32C of the other fields. Without it, a flipped bit in a
 * number or name would go unnoticed.
 */

type Fields = Readonly<Record<string, unknown>>;

function checksumOf(fields: object): number {
  return crc32c(utf8Bytes(JSON.stringify(fields)));
}

/** Encodes the fields as JSON with a checksum. */
export function sealedJson(fields: object): Uint8Array {
  return utf8Bytes(`${JSON.stringify({ ...fields, checksum: checksumOf(fields) }, null, 2)}\n`);
}

/**
 * Reads and verifies such a file. Returns undefined if it does not exist, and throws DISK_CORRUPT if it is damaged. Set
 * `isOld` for files that released versions wrote without a checksum.
 */
export async function readSealedJson(disk: Disk, path: string, { isOld = false } = {}): Promise<Fields | undefined> {
  if ((await disk.stat(path)) === undefined) return undefined;
  const damaged = (how: string) =>
    new RingtideError("DISK_CORRUPT", `${path} is damaged: ${how}`, { details: { path } });
  const bytes = await disk.readFile(path);
  if (bytes.length === 0) throw damaged("it is empty");
  let found: unknown;
  try {
    found = JSON.parse(utf8Text(bytes));
  } catch (error) {
    throw damaged(`it is not valid JSON (${asRingtideError(error).message})`);
  }
  if (typeof found !== "object" || found === null || Array.isArray(found)) throw damaged("it is not a JSON object");
  const { checksum, ...fields } = found as Fields;
  if (checksum === undefined && isOld) return fields;
  if (checksum !== checksumOf(fields)) throw damaged("its checksum is wrong");
  return fields;
}
