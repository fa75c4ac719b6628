import { hexBytes, hexText } from "@ringtide/common";

/** Formats a BLOB as `0xcafe`, which is both its display form and its form as a `Value`. */
export function blobText(bytes: Uint8Array): string {
  return `0x${hexText(bytes)}`;
}

/** The inverse of `blobText`. Also accepts uppercase digits. Returns undefined for any other text. */
export function blobBytes(text: string): Uint8Array | undefined {
  if (!text.startsWith("0x") || text.length % 2 !== 0 || /[^0-9a-fA-F]/.test(text.slice(2))) return undefined;
  return hexBytes(text.slice(2));
}
