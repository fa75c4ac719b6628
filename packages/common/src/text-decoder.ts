const BYTE_ORDER_MARKS = { "utf-8": [0xef, 0xbb, 0xbf], "utf-16le": [0xff, 0xfe], "utf-16be": [0xfe, 0xff] };

/**
 * Returns the decoder for a user's text that begins with these bytes. A byte order mark overrides `encoding`. The decoder
 * removes the mark, and throws at invalid bytes instead of replacing them.
 */
export function decoderFor(start: Uint8Array, encoding = "utf-8"): InstanceType<typeof TextDecoder> {
  const [marked] =
    Object.entries(BYTE_ORDER_MARKS).find(([, mark]) => mark.every((byte, at) => start[at] === byte)) ?? [];
  return new TextDecoder(marked ?? encoding, { fatal: true });
}
