/** So many files are on their way at a time. Each holds a piece in memory, plain and sealed. */
export const FILES_AT_ONCE = 4;
