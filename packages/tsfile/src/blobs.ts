import { hexBytes, hexText } from "@ringtide/common";

/** A BLOB as a single value, and as people see it: `0xcafe`. */
export function blobText(bytes: Uint8Array): string {
  return `0x${hexText(bytes)}`;
}

/** The reverse of `blobText`. Takes capitals, too. Undefined for any other text. */
export function blobBytes(text: string): Uint8Array | undefined {
  if (!text.startsWith("0x") || text.length % 2 !== 0 || /[^0-9a-fA-F]/.test(text.slice(2))) return undefined;
  return hexBytes(text.slice(2));
}
