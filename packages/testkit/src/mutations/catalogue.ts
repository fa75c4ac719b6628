import { ACCESS_MUTATIONS } from "./catalogue/access.ts";
import { ALERT_MUTATIONS } from "./catalogue/alerts.ts";
import { AVAILABILITY_MUTATIONS } from "./catalogue/availability.ts";
import { BACKUP_MUTATIONS } from "./catalogue/backup.ts";
import { BATCH_MUTATIONS } from "./catalogue/batches.ts";
import { CHANGE_MUTATIONS } from "./catalogue/changes.ts";
import { CLUSTER_MUTATIONS } from "./catalogue/cluster.ts";
import { CONTINUOUS_MUTATIONS } from "./catalogue/continuous.ts";
import { DISK_MUTATIONS } from "./catalogue/disks.ts";
import { ELASTIC_MUTATIONS } from "./catalogue/elastic.ts";
import { APPLY_MUTATIONS, FLUSH_MUTATIONS } from "./catalogue/engine.ts";
import { EXPIRY_MUTATIONS } from "./catalogue/expiry.ts";
import { ARCHIVE_MUTATIONS, EXPORT_MUTATIONS } from "./catalogue/export.ts";
import { FENCE_MUTATIONS } from "./catalogue/fence.ts";
import { FOOTPRINT_MUTATIONS, FOOTPRINT_TEST_MUTATIONS } from "./catalogue/footprint.ts";
import { GENERATION_MUTATIONS } from "./catalogue/generations.ts";
import { GROWTH_MUTATIONS } from "./catalogue/growth.ts";
import { HEAL_MUTATIONS } from "./catalogue/heal.ts";
import { LIVE_MUTATIONS } from "./catalogue/live.ts";
import { MEMBERSHIP_MUTATIONS, SNAPSHOT_MUTATIONS } from "./catalogue/membership.ts";
import { ONE_NODE_MUTATIONS } from "./catalogue/one-node.ts";
import { PACK_MUTATIONS } from "./catalogue/packs.ts";
import { QUERY_MUTATIONS } from "./catalogue/queries.ts";
import { ELECTION_MUTATIONS, REPLICATION_MUTATIONS } from "./catalogue/raft.ts";
import { RAFTLOG_MUTATIONS } from "./catalogue/raftlog.ts";
import { FALLBACK_MUTATIONS, LEASE_MUTATIONS, READ_MUTATIONS } from "./catalogue/reads.ts";
import { REPAIR_MUTATIONS } from "./catalogue/repair.ts";
import { RESTORING_MUTATIONS } from "./catalogue/restoring.ts";
import { ROW_MUTATIONS } from "./catalogue/rows.ts";
import { SCAN_MUTATIONS } from "./catalogue/scans.ts";
import { SECRET_MUTATIONS } from "./catalogue/secret.ts";
import { SELECTION_MUTATIONS } from "./catalogue/selections.ts";
import { SERIES_MUTATIONS } from "./catalogue/series.ts";
import { SPEED_MUTATIONS } from "./catalogue/speed.ts";
import { STRANGER_MUTATIONS } from "./catalogue/strangers.ts";
import { SUBSCRIPTION_MUTATIONS } from "./catalogue/subscriptions.ts";
import { SYNC_MUTATIONS } from "./catalogue/sync.ts";
import { UNDO_ACCESS_MUTATIONS } from "./catalogue/undo-access.ts";
import type { Mutation } from "./mutation.ts";

/** The injected bugs that the simulator must catch. A test fails when a pattern no longer matches the source. */
export const MUTATIONS: readonly Mutation[] = [
  ...ELECTION_MUTATIONS,
  ...REPLICATION_MUTATIONS,
  ...REPAIR_MUTATIONS,
  ...READ_MUTATIONS,
  ...LEASE_MUTATIONS,
  ...MEMBERSHIP_MUTATIONS,
  ...ELASTIC_MUTATIONS,
  ...RAFTLOG_MUTATIONS,
  ...APPLY_MUTATIONS,
  ...FLUSH_MUTATIONS,
  ...SNAPSHOT_MUTATIONS,
  ...CLUSTER_MUTATIONS,
  ...GENERATION_MUTATIONS,
  ...STRANGER_MUTATIONS,
  ...SYNC_MUTATIONS,
  ...EXPORT_MUTATIONS,
  ...BACKUP_MUTATIONS,
  ...CONTINUOUS_MUTATIONS,
  ...ALERT_MUTATIONS,
  ...SERIES_MUTATIONS,
  ...FALLBACK_MUTATIONS,
  ...EXPIRY_MUTATIONS,
  ...PACK_MUTATIONS,
  ...FENCE_MUTATIONS,
  ...SECRET_MUTATIONS,
  ...HEAL_MUTATIONS,
  ...GROWTH_MUTATIONS,
  ...BATCH_MUTATIONS,
  ...AVAILABILITY_MUTATIONS,
  ...DISK_MUTATIONS,
  ...SCAN_MUTATIONS,
  ...FOOTPRINT_MUTATIONS,
  ...RESTORING_MUTATIONS,
];

export const ALL_MUTATIONS: readonly Mutation[] = [
  ...MUTATIONS,
  ...QUERY_MUTATIONS,
  ...ONE_NODE_MUTATIONS,
  ...UNDO_ACCESS_MUTATIONS,
  ...ACCESS_MUTATIONS,
  ...LIVE_MUTATIONS,
  ...SUBSCRIPTION_MUTATIONS,
  ...ARCHIVE_MUTATIONS,
  ...ROW_MUTATIONS,
  ...CHANGE_MUTATIONS,
  ...SPEED_MUTATIONS,
  ...SELECTION_MUTATIONS,
  ...FOOTPRINT_TEST_MUTATIONS,
];

/** Throws an error with all names when the mutation does not exist. */
export function mutationNamed(name: string): Mutation {
  const found = ALL_MUTATIONS.find((mutation) => mutation.name === name);
  if (found === undefined)
    throw new Error(
      `unknown mutation '${name}'; known mutations: ${ALL_MUTATIONS.map((mutation) => mutation.name).join(", ")}`,
    );
  return found;
}
