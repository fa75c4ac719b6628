export { exportRows, requireQuery } from "./export.ts";
export { BATCH_FIELDS, importFile } from "./import.ts";
export { REJECTS_SUFFIX } from "./ingest/rejected-rows.ts";
export type { ReadOptions } from "./options.ts";
export { piecesOf, unreadable } from "./parsing/text-file.ts";
export { checkCount, checkShared, type Running, runProgram, SHARED_FLAGS, withOwnNames } from "./program.ts";
export { READ_FLAGS, READ_NAMES, readOptionsOf } from "./read-flags.ts";
export { timeWriter } from "./times/time-writer.ts";
