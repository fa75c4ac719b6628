export type { ClusterApi } from "./api.ts";
export {
  type DatabaseTarget,
  type DeletionRecord,
  type DeletionTarget,
  earlyExpiryOf,
} from "./base/deletion-record.ts";
export { isFencedError } from "./base/fenced.ts";
export { DATA_SERVICE, HEARTBEAT_SERVICE, META_SERVICE } from "./base/group-port.ts";
export {
  addressText,
  areSame,
  type DataGroupPlan,
  type FormationRecord,
  isInLeaderSite,
  isOnProbation,
  MAX_MAINTENANCE_DAYS,
  type MemberRecord,
  type NodeAddresses,
  type NodeRecord,
  siteOf,
} from "./base/members.ts";
export { requireFeature } from "./base/older-nodes.ts";
export type { ClusterLimits, ClusterOptions, Ports, SeedWait } from "./base/options.ts";
export { PeriodicTask, type TaskPorts } from "./base/periodic-task.ts";
export { type ChangeReader, POSITION, type Position, START_POSITION } from "./base/position.ts";
export {
  type BlindDevice,
  type BlindSpots,
  type ContinuousProgress,
  MAX_BLIND_EXAMPLES,
  MAX_CONTINUOUS_ERROR_LENGTH,
  type ProgressNote,
} from "./base/progress.ts";
export { type Applied, type GroupRequest, RequestKind } from "./base/request.ts";
export { canImproveSpread, placeOf } from "./base/spread.ts";
export { differenceText, standingOf, stateDifference } from "./base/state-difference.ts";
export type { SavedContact } from "./base/status.ts";
export {
  type BrokenLink,
  type DiskStatus,
  type EndpointAddresses,
  type EndpointsStatus,
  type ExportProgramsStatus,
  endpointAddress,
  type FeedStatus,
  type HistorySample,
  type NodeHistory,
  type NodeSettings,
  type NodeStatus,
  type OpenFilesStatus,
  type OtherMachinesStatus,
  type ReceiversStatus,
  type ReplicaStatus,
  replicaIn,
  type SecretStatus,
} from "./base/status.ts";
export { completeUntilMs } from "./base/subscription-progress.ts";
export { definitionsOf, partsOfTemplate, type Template, type TemplateSeries, useOfTemplate } from "./base/template.ts";
export {
  type ClusterVersion,
  MIN_CLUSTER_VERSION,
  MIN_ENCODER_VERSION,
  NEWEST_CLUSTER_VERSION,
} from "./base/version.ts";
export { newestReplica, voterSets, votingMembers } from "./base/voters.ts";
export { requireWritable } from "./base/writable.ts";
export { asClientError } from "./coordinator/client-error.ts";
export type { Changes } from "./coordinator/cluster-changes.ts";
export type { ExpiredRows, PatternDeletion, Written } from "./coordinator/device-write.ts";
export type { Consistency, OnServed, Served } from "./coordinator/group-reader.ts";
export type { ListedQuery, OwnQueries, QueriesRequest } from "./coordinator/node-queries.ts";
export type { VisiblePart } from "./coordinator/read-view.ts";
export { widenTargets } from "./coordinator/widening.ts";
export type { RestoreReport } from "./data/restore-request.ts";
export type { NewSeries } from "./data/series-limit.ts";
export { DataFileDescriptors } from "./disks/open-files.ts";
export type { RestorePlan } from "./formation/restored.ts";
export { readClusterSecret, SECRET_FILE } from "./formation/secret-file.ts";
export {
  checkNewSecret,
  newClusterSecret,
  peerKeyOf,
  type Secrets,
  secretIdOf,
  secretInUse,
} from "./formation/secrets.ts";
export { type GroupBudgets, groupShares } from "./group/group-host.ts";
export { openCore } from "./group/open-core.ts";
export { RaftGroup } from "./group/raft-group.ts";
export { TurnQueue } from "./group/turn-queue.ts";
export type { MessageBatch } from "./health/message-batches.ts";
export { NodeHealth } from "./health/node-health.ts";
export { NEAR_MAX_SERIES } from "./health/node-series.ts";
export { Peers } from "./health/peers.ts";
export { secondsSince } from "./health/source-contacts.ts";
export { Access, type GrantedPath, ROOT_USER } from "./meta/access.ts";
export type { AccessCommand, PrivilegeChange } from "./meta/access-command.ts";
export { type EpisodeRecord, type Evicted, mergeEvicted, type RuleHistory, recordOf } from "./meta/alert-history.ts";
export { type AlertPause, isDuring, pausesOf } from "./meta/alert-pauses.ts";
export { hasSameDestination, isInherited, startsOf } from "./meta/alert-replacement.ts";
export {
  type AlertChange,
  type Episode,
  FAILING_INSTANCE,
  firingOf,
  InstanceBudget,
  type InstanceChanges,
  isOwnInstance,
  isUndelivered,
  OVERFLOW_INSTANCE,
  pausesOfEpisode,
  type StoredAlert,
} from "./meta/alerts.ts";
export { decodeMetaCommand, type MetaCommand } from "./meta/command.ts";
export {
  type ContinuousDefinition,
  MAX_CONTINUOUS_SQL_LENGTH,
  type ReplacedPart,
} from "./meta/continuous-command.ts";
export {
  type ContinuousQuery,
  isNews,
  queriesOfUser,
  type StoredRule,
  withEarlierProgress,
} from "./meta/continuous-queries.ts";
export { checkedDashboard, checkedPanel, checkedRange, MAX_PANEL_SQL_LENGTH } from "./meta/dashboard-format.ts";
export { type DashboardCommand, readDashboardCommand } from "./meta/dashboards.ts";
export { MetaStore } from "./meta/meta-store.ts";
export { MAX_MQTT_RULE_LENGTH } from "./meta/mqtt-rules.ts";
export { MAX_RULE_INSTANCES, type PendingChanges, type PendingInstance } from "./meta/pending-alerts.ts";
export { RestoredMeta } from "./meta/restored-meta.ts";
export { MAX_SITE_DEFAULTS, type SourcePlan } from "./meta/sources.ts";
export { MetaState } from "./meta/state.ts";
export type { StorageGroupCommand } from "./meta/storage-groups.ts";
export type { Subscription } from "./meta/subscriptions.ts";
export { shorteningChanges } from "./meta/ttl-changes.ts";
export { ClusterNode } from "./node/cluster-node.ts";
export { requireDispensable, requireOtherHolder } from "./node/dispensable.ts";
export { forceQuorum } from "./node/force-quorum.ts";
export { GroupTicker } from "./node/group-ticker.ts";
export type { ReceivedHistory } from "./node/node-status.ts";
export { type NodeDirectories, placeRestored, RestoredDirectory, type RestoreOptions } from "./node/restore.ts";
export type { RunningCluster } from "./node/running-cluster.ts";
export type { ExaminedReplica } from "./repair/examination.ts";
export type { JobPart } from "./repair/job.ts";
export type { JobParts } from "./repair/jobs.ts";
export type { GroupLoss } from "./repair/losses.ts";
export { replacementObstacle } from "./tasks/dead-node-task.ts";
export { balancedPlacements, duePlacements } from "./tasks/due-placements.ts";
export { CAUGHT_UP_ENTRIES } from "./tasks/members-task.ts";
export { type PlannedCluster, plannedCluster } from "./tasks/placement-input.ts";
export { partsNeeded } from "./tasks/placement-task.ts";
export { hasMajority, MOVES_PER_NODE } from "./tasks/schedule-moves.ts";
export { Forwarder, serveForward } from "./transport/forwarder.ts";
export { Transport } from "./transport/transport.ts";
export type { Deleted, DeletionOrigin } from "./undo/cluster-deletions.ts";
export type { UndoResult } from "./undo/undo-run.ts";
