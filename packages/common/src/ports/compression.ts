/** Compresses data for slow networks, in zstd format. The real implementation runs off the event loop. */
export interface Compression {
  compress(bytes: Uint8Array): Promise<Uint8Array>;
  /** Throws FRAME_MALFORMED unless the result is exactly `sizeBytes` long. Never allocates more than that. */
  decompress(bytes: Uint8Array, sizeBytes: number): Promise<Uint8Array>;
}
