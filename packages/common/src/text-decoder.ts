/** Returns the encoding that the byte order mark at the start of a text names, if it has one. */
export function markedEncodingOf(start: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" | undefined {
  if (start[0] === 0xef && start[1] === 0xbb && start[2] === 0xbf) return "utf-8";
  if (start[0] === 0xff && start[1] === 0xfe) return "utf-16le";
  return start[0] === 0xfe && start[1] === 0xff ? "utf-16be" : undefined;
}

/**
 * Returns the decoder for a user's text that begins with these bytes. A byte order mark overrides `encoding`. The decoder
 * removes the mark, and throws at invalid bytes instead of replacing them.
 */
export function decoderFor(start: Uint8Array, encoding = "utf-8"): InstanceType<typeof TextDecoder> {
  return new TextDecoder(markedEncodingOf(start) ?? encoding, { fatal: true });
}
