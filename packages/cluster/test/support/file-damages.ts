/** Ways in which a small file gets damaged. */
export const DAMAGES = {
  flipped: (bytes: Buffer) => {
    const copy = Buffer.from(bytes);
    const at = copy.length >> 1;
    copy[at] = (copy[at] ?? 0) ^ 1;
    return copy;
  },
  cut: (bytes: Buffer) => bytes.subarray(0, bytes.length >> 1),
  empty: () => Buffer.alloc(0),
};
