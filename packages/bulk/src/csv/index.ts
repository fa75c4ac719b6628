export { exportRows, type Running, requireQuery } from "./export.ts";
export { BATCH_FIELDS, importFile } from "./import.ts";
export { REJECTS_SUFFIX } from "./ingest/rejected-rows.ts";
export { withOwnNames } from "./iotdb-flags.ts";
export type { ReadOptions } from "./options.ts";
export { piecesOf, unreadable } from "./parsing/text-file.ts";
export { READ_FLAGS, READ_NAMES, readOptionsOf } from "./read-flags.ts";
export { timeWriter } from "./times/time-writer.ts";
