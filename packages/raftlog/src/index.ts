export type { TermRun } from "@ringtide/raft";
export { CHECK_RECORDS, checkRecords } from "./check-segments.ts";
export type {
  AppendBatch,
  RaftLogOptions,
  RecoveredGroup,
} from "./options.ts";
export { RaftLog } from "./raft-log.ts";
export { readLogDirectory } from "./read-directory.ts";
export {
  type DecodedEntry,
  decodeEntry,
  encodeEntryParts,
  MAX_BODY_BYTES,
  recordBytes,
} from "./record.ts";
