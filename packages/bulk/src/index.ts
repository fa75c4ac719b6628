/* This entry is small, because the shell loads it at startup. CSV, TsFiles and restore have their own entries. */

export { deviceForFile } from "./csv/devices/names.ts";
export { decodeLines, isEncoding } from "./text/decode.ts";
export { FORMULA_NOTE, type ResultRows } from "./text/results.ts";
export { expiredRowsNote, ttlsOf } from "./ttls.ts";
