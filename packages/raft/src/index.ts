export type { HeldSnapshot } from "./following.ts";
export { TermRuns } from "./log.ts";
export { decodeConfiguration, encodeConfiguration, hasQuorum } from "./members.ts";
export { RaftCore } from "./raft-core.ts";
export { type EntryRecord, LogEntry } from "./roles.ts";
export * from "./types.ts";
