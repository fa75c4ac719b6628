import { RingtideError, utf8Bytes } from "@ringtide/common";

const MIN_BYTES = 32;
const MAX_BYTES = 4096;

/**
 * The key in a key file. Text is taken without its marks and the blanks around it, so that no editor and no copy changes
 * it. Anything else is taken as it is. `path` is for messages.
 */
export function keyOf(content: Uint8Array, path: string): Uint8Array {
  const text = textOf(content);
  const key = text === undefined ? content : utf8Bytes(text.trim());
  if (key.length >= MIN_BYTES && key.length <= MAX_BYTES) return key;
  throw new RingtideError(
    "BACKUP_REFUSED",
    `${path} has ${key.length} bytes, and a key has ${MIN_BYTES} to ${MAX_BYTES}: make one with 'openssl rand -hex 32'`,
  );
}

/** Undefined unless the bytes are printable ASCII, in one of the encodings that editors write. */
function textOf(content: Uint8Array): string | undefined {
  const mark = (content[0] ?? 0) * 256 + (content[1] ?? 0);
  const text = new TextDecoder(mark === 0xfffe ? "utf-16le" : mark === 0xfeff ? "utf-16be" : "utf-8").decode(content);
  return /^[\t\n\r -~]*$/.test(text) ? text.replaceAll("\r\n", "\n") : undefined;
}
