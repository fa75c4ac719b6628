/* This entry is small, because the shell and the node load it at startup. CSV, TsFiles and restore have their own entries. */

export { decodeLines, isEncoding } from "./text/decode.ts";
export { FORMULA_NOTE } from "./text/formulas.ts";
export { csvLines, headerOf, type ShownRow, shownRow } from "./text/rows.ts";
export { type ResultRows, textOf } from "./text/values.ts";
export { expiredRowsNote, ttlsOf } from "./ttls.ts";
