/** The number of concurrent file transfers. Each buffers one chunk, as plaintext and encrypted. */
export const FILES_AT_ONCE = 4;
