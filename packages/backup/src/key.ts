import { decoderFor, RingtideError, utf8Bytes } from "@ringtide/common";

const MIN_BYTES = 32;
const MAX_BYTES = 4096;

/**
 * Extracts the key from a key file. Text is stripped of its byte order mark and surrounding whitespace, so that editors
 * and file transfers cannot change the key. Binary content is used as is. `path` is for error messages.
 */
export function keyOf(content: Uint8Array, path: string): Uint8Array {
  const text = textOf(content);
  const key = text === undefined ? content : utf8Bytes(text.trim());
  if (key.length >= MIN_BYTES && key.length <= MAX_BYTES) return key;
  throw new RingtideError(
    "BACKUP_REFUSED",
    `${path} has ${key.length} bytes, but a key must have ${MIN_BYTES} to ${MAX_BYTES}: generate one with 'openssl rand -hex 32'`,
  );
}

/** Returns the text if it is printable ASCII in UTF-8 or UTF-16. */
function textOf(content: Uint8Array): string | undefined {
  // A binary key is not valid text, so this decoder must not throw.
  const text = new TextDecoder(decoderFor(content).encoding).decode(content);
  return /^[\t\n\r -~]*$/.test(text) ? text.replaceAll("\r\n", "\n") : undefined;
}
