/** The number of concurrent file transfers. Each holds one piece in memory, both plain and sealed. */
export const FILES_AT_ONCE = 4;
