export type { Audit, AuditEvent } from "./access/audit.ts";
export { callerOf } from "./access/caller.ts";
export { stillBehind } from "./access/log-ins.ts";
export type { Need } from "./access/needs.ts";
export type { ClientOrigin } from "./access/other-machines.ts";
export type { Principal } from "./access/principal.ts";
export { abortOnFailedCheck } from "./access/recheck.ts";
export { knownEverywhere } from "./admin/known-everywhere.ts";
export { MAX_REPORTED_QUERIES } from "./admin/running-queries.ts";
export { usageOf } from "./admin/usage.ts";
export { NodeReceivers, type ReceiversConfig } from "./alerts/receivers/node-receivers.ts";
export { decodeReceivers, MAX_RECEIVERS_FILE_BYTES, parseReceivers, withReceiver } from "./alerts/receivers/parse.ts";
export { isWorkflow } from "./alerts/receivers/services.ts";
export type { AlertState } from "./alerts/states.ts";
export { asBatch, type ColumnsWritten, type DeviceRows, type Encoded, type SentRows } from "./column-writes.ts";
export type { ContinuousState } from "./continuous/states.ts";
export type { Dialect, DialectName } from "./dialects/dialect.ts";
export { DIALECTS } from "./dialects/index.ts";
export { withEarlierTypes } from "./earlier-types.ts";
export type {
  Adjustment,
  CallCounts,
  Caller,
  Endpoint,
  EndpointHost,
  OpenEndpoint,
  Protocol,
  ProtocolCounts,
  ServingNode,
  TopicCount,
} from "./endpoint.ts";
export { addExpired } from "./expired-rows.ts";
export { IMPORT, needsOfImport } from "./imports.ts";
export type { ReloadedKey, SessionServiceOptions } from "./options.ts";
export { expiredIn, partlyRefused, type RefusedSeries, refusedIn, refusedSeries } from "./partial-writes.ts";
export { type AffectedObject, OMISSION_ADVICE } from "./policies/defaults.ts";
export { markStarved } from "./policies/starved.ts";
export { RECEIVER_KINDS, type ReceiverKind } from "./receivers.ts";
export type { ListedStatement, StatementResult, Told } from "./requests.ts";
export { SessionService } from "./service.ts";
export type { OpenRequest, Session } from "./session.ts";
export type { SharedWrite } from "./shared-sessions.ts";
export { changesNothing, needsOf, STATEMENT_ENTRIES } from "./statements.ts";
export { MEANING_CHANGES, needsUpgrade, requireSameMeaning, upgradedDefinition } from "./stored-texts.ts";
export { summaryOfStatement } from "./summaries.ts";
export type { TranslatedQuery, TranslatedRun, Translator } from "./translator.ts";
export type { ShedReason, WriteProgress, WriteProtocol, WriteSender } from "./write-gate.ts";
export { writtenRows } from "./writes.ts";
