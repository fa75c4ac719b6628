export { addressText, parseAddress, RingtideError } from "@ringtide/common";
export type {
  AcknowledgedSync,
  CancelReport,
  Changed,
  ConfigReport,
  ConfirmedTime,
  CopyReport,
  DiskMoveOrder,
  DiskReport,
  DisksReport,
  DoctorReport,
  DrainReport,
  ForceReport,
  ForgottenSync,
  GroupsReport,
  HoldersReport,
  JobKind,
  JobOrder,
  JobPlan,
  JobReport,
  LeaderSitesReport,
  LogsReport,
  LossReport,
  LostRows,
  MaintenanceReport,
  MovesReport,
  MqttPreview,
  MqttRule,
  MqttRuleChange,
  MqttRulesReport,
  NamedCommand,
  NamedNode,
  NewReplica,
  NewReplicaState,
  NodeDisks,
  NodeNotice,
  OperatorCommand,
  OperatorCommandName,
  OperatorResponse,
  PartitionsReport,
  PendingReport,
  PlannedMove,
  Problem,
  ProtocolsReport,
  QueriesReport,
  RemovalReport,
  ReplicasReport,
  SiteReport,
  SourceReport,
  SyncReport,
  UsageReport,
  VerifiedReplica,
  VerifyReport,
} from "@ringtide/proto";
export {
  type AskOptions,
  fetchRing,
  fetchStatus,
  type NodeReport,
  operate,
  type ReplicaReport,
  type RingReport,
  type StatusReport,
} from "./admin.ts";
export type { TlsOptions } from "./client-net.ts";
export { type ConnectOptions, connect } from "./connect.ts";
export { ErrorCode, isRingtideError } from "./errors.ts";
export type { Insertable, Inserted } from "./inserts.ts";
export { RawTablet, rawTabletFromArrays } from "./raw-tablet.ts";
export { beginRemoval, type Removal } from "./removal.ts";
export type { NamedRow, NamedRowOptions, NamedRows, Result, ResultColumn, ResultValue, Row } from "./result.ts";
export type { ClusterInfo, ExecuteOptions, InsertOptions, Session, WatchOptions } from "./session.ts";
export { type SqlParameter, type SqlParameters, type SqlStatement, sql } from "./sql.ts";
export type { Change, ChangeBatch, ChangedRow, SubscribeOptions } from "./subscribe.ts";
export { Tablet, type TabletColumn, type TabletInput, type Times, tabletFromArrays, type Values } from "./tablet.ts";
export type { Precision, TimeInput, TimeUnit } from "./time.ts";
export type { WatchEvent, WatchRow } from "./watch.ts";
export type {
  RowValue,
  RowWriter,
  WriteFailure,
  WriterCounts,
  WriterOptions,
  WrittenRow,
} from "./writer/row-writer.ts";
