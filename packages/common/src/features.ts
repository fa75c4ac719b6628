import { RingtideError } from "./errors.ts";
import { VERSION } from "./version.ts";

/**
 * The cluster version that introduces each feature: from that version on, all members support it. A node checks this
 * before it sends anything new or writes it to a log.
 *
 * Versions 1 to 6 are released (0.1.0 to 0.6.0) and must not gain features, because a released node would report the
 * version without supporting them. Anything new between nodes or on disk belongs to version 7.
 */
export const FEATURES = {
  /** Commands that change cluster membership and replica placement. */
  plan: 2,
  /** Commands that change users and roles. */
  users: 2,
  /** Leaders assign timestamps to rows, and receive values as the user typed them. */
  writtenRows: 2,
  /** A series may have other series below it. */
  nestedSeries: 2,
  /** Everything that the current validation rules for writes allow. */
  newestWriteRules: 2,
  /** Points expire by the time on which a majority of the nodes agrees. */
  agreedExpiry: 2,
  /** Patterns such as `d*`. */
  partialWildcards: 2,
  /** The suffix `!` on a path, which excludes its descendants. */
  exactDepth: 2,
  /** Replicas name the columns of aggregates. */
  namedColumns: 2,
  /** Replicas number the series in a response. */
  numberedSeries: 2,
  /** Windows of whole days follow the calendar of the time zone. */
  calendarDays: 2,
  /** FILL finds values in windows outside the range. */
  outerWindows: 2,
  /** The command that renews a credential. */
  renewedCredentials: 3,
  /** Replicas omit series that the user may not see. */
  hiddenSeries: 3,
  /** A TTL can apply to the storage groups below a path. */
  ttlBelow: 3,
  /** The notification of a split lists the slots that the group kept. */
  splitSlots: 3,
  /** Names with a quote, a backslash or a line feed inside. */
  anyName: 3,
  /** A linear FILL computes a value as the first point plus a fraction of the difference. */
  exactLines: 3,
  /** Replicas filter by conditions that are computed, such as `a > b + 1` and LIKE. */
  computedFilters: 3,
  /** SELECT LAST finds the last point for which a condition on time holds. */
  lastPassing: 3,
  /** Replicas send last points without names to a node that already has the names. */
  lastNames: 3,
  /** A follower sends its term with a read request, which can save the leader a round of heartbeats. */
  followerConfirmedReads: 3,
  /** FILL at a single timestamp supports previousUntilLast and handles each device separately. */
  newFills: 3,
  /** Aggregates added after `last_value`, and GROUP BY with several levels. */
  laterAggregates: 3,
  /** Replicas count the blocks that a query reads, for EXPLAIN ANALYZE. */
  countedBlocks: 3,
  /** Change feeds: groups track their sync targets and exports, and flush for them. */
  feeds: 3,
  /** The cluster tracks the source clusters that sync to it. */
  sources: 3,
  /** Checkpoints have a digest over everything that the log has changed. */
  stateDigests: 3,
  /** A FLUSH can request digests of a replica's entire content. */
  contentDigests: 3,
  /** A salvaged file can replace a damaged data file. */
  replacedFiles: 3,
  /** Tasks that export rows to tables, and the privilege EXPORT. */
  exports: 3,
  /** Groups flush for a backup, and the cluster records the last backup. */
  backups: 3,
  /** Unencoded single rows, with the rows of several requests in one log entry. */
  plainRows: 3,
  /** The cluster can be read-only. */
  mode: 3,
  /** TTLs on any path, and storage group settings. */
  ttlOfPaths: 3,
  /** Nodes list their running queries to each other, and cancel them on request. */
  nodeQueries: 3,
  /** Aliases, tags and other properties of series, their meanings and templates, and aligned devices. */
  seriesProperties: 3,
  /** The meta group keeps continuous queries, and nodes run them. */
  continuousQueries: 3,
  /** Series of the types STRING, BLOB, DATE and TIMESTAMP, and writes that name them. */
  laterTypes: 3,
  /** Templates in the meta state, and the privileges UPDATE_TEMPLATE and APPLY_TEMPLATE. */
  templates: 3,
  /** The progress of a continuous query says how many points its runs have written. */
  continuousOutput: 4,
  /** Log entries record for sync which rows a deletion hit and which properties changed. Imports merge properties. */
  syncedChanges: 4,
  /** An insert can carry unencoded rows in place of blocks of one row. */
  rowsAsBlocks: 4,
  /** Templates with nested series, such as `GPS.lat`. */
  nestedTemplates: 4,
  /** With ALIGN BY DEVICE, replicas name only one device of each kind, and send many devices per message. */
  streamedDevices: 4,
  /** Replicas read tags from paths, choose series by conditions on tags, and list tag keys and values. */
  pathTags: 4,
  /** ALIGN BY TAGS, GROUP BY time() outside continuous queries, the functions that came with them, and InfluxQL. */
  tagSets: 4,
  /** Replicas count their devices, series, points and bytes by storage group. */
  usage: 4,
  /** Replicas search series by several words and tags: TIMESERIES CONTAINS ALL. */
  searchTerms: 4,
  /** The storage group setting EXPIRE_SERIES, and the command that removes devices whose points have all expired. */
  seriesExpiry: 4,
  /** A read can continue on another replica, after the rows that were already delivered. */
  resumedReads: 4,
  /** Nodes report their data directories, and move replicas between them on request. */
  severalDisks: 4,
  /** Groups split by size, with a command that names the number of groups on which it was decided. */
  sizeSplits: 4,
  /** Replicas restrict a wildcard to series of certain types. */
  wildcardTypes: 4,
  /** The plan marks fenced nodes as lost, and a move can cancel the split of a group without a survivor. */
  lostNodes: 5,
  /** The plan marks nodes as dead or in maintenance, and several nodes can be removed at the same time. */
  deadNodes: 5,
  /** Heartbeats report broken links and slow nodes, and leadership moves away from them. */
  linkReports: 5,
  /** Nodes that share no group exchange fewer heartbeats. */
  sparseHeartbeats: 5,
  /** One request carries all fragments that a query has for a node. */
  batchedReads: 5,
  /** The cluster plan can name the sites whose nodes should lead. */
  leaderSites: 5,
  /** Nodes have weights, and placement balances bytes per weight instead of replica counts. */
  weights: 5,
  /** Only some nodes vote in the meta group. A leader of an earlier release would promote all learners. */
  metaVoters: 5,
  /** Paths of more than 1,024 characters, and continuous queries that are long enough to name them. */
  longPaths: 5,
  /** Continuous queries whose unquoted names contain `--`, `&&` or spaces beyond ASCII. */
  wholeNames: 5,
  /** Continuous queries whose text is InfluxQL, and which belong to a database. */
  influxContinuousQueries: 5,
  /** The meta group keeps alert rules and their firing instances, and nodes run them. */
  alerts: 5,
  /** A repair can copy a replica that has damaged files: `repair --from N --allow-damaged`. */
  damagedSnapshots: 5,
  /** The meta group keeps rules by MQTT topic. */
  mqttRules: 5,
  /** The meta group keeps the console's dashboards. */
  dashboards: 5,
  /** Replicas count series by type and skip those of given types. A continuous query's progress says what it skipped. */
  skippedSeries: 5,
  /** Row batches, between nodes and in the log, where they name devices by id. */
  rowBatches: 5,
  /** Integer series can become DOUBLE, and inserts can mark the types of new series as inferred. */
  widening: 5,
  /** `locf`, and the aggregates of held values and counters. Replicas read the last points before a range. */
  heldValues: 5,
  /** Replicas evaluate bit operators, and limit the lists of InfluxQL's SHOW to a range of time. */
  influxqlReads: 5,
  /** Date and time functions, and continuous queries with WITH LOCAL TIME, INTERVAL or calendar arithmetic. */
  localTime: 5,
  /** The meta group keeps InfluxDB's retention policies, and the default one of each database. */
  retentionPolicies: 5,
  /** The meta group lists deletions, replicas keep a trash, and leaders restore rows from it. */
  deletions: 5,
  /** A deletion of points can remove the devices that it leaves empty. */
  emptiedDevices: 5,
  /** A privilege can be granted on all retention policies of a database. */
  databaseGrants: 5,
  /** Export tasks that delay expiry, and whose tables lose only visible rows to a deletion. */
  archives: 5,
  /** SHOW MEASUREMENT COLUMNS, and the scans of `ringtide tables`. */
  tables: 5,
  /** The plan accepts a node's new address while another node is still recorded there. */
  swappedAddresses: 6,
  /** The progress of a continuous query says which runs must be repeated, and which windows must not be. */
  continuousHistory: 6,
  /** `consumption` and `meter_defect`. Replicas read the readings on both sides of a range. */
  meters: 6,
  /** A node echoes the padding of a ping. Its peers check this in its heartbeats, without waiting for the cluster. */
  echoedPings: 6,
  /** The record of a backup can replace one that a wrong clock has dated in the future. */
  correctedBackupTimes: 6,
  /** `coalesce`, `corr`, `moving_average` by duration, OVER and reference series, also in stored statements. */
  fleetComparisons: 6,
  /** Replicas report the points that a note of the result is about. */
  queryFindings: 6,
  /** `nullif`, the MQTT setting `availability`, and alerts on further aggregates of `locf`, such as `integral`. */
  heldGaps: 6,
  /** The MQTT settings `events` and `compat`. */
  mqttEvents: 6,
  /** Continuous queries with GROUP BY TAGS, value groups, sorted tag sets or a subquery. */
  keyedTargets: 6,
  /** `d*` matches `"d 1"`. Stored queries can compare backquoted series, and quote aliases. */
  quotedNames: 6,
  /** Replicas group devices by level as they do by tag, and nodes accept the combinations of `newerCombinationOf`. */
  composedClauses: 6,
  /** A query fragment may limit the number of series that a replica names. */
  limitedSeries: 6,
  /** INT32 series can become INT64, and FLOAT series DOUBLE. */
  numericWidening: 6,
  /** A deletion of points can have several time ranges, or the rows that a condition on values has chosen. */
  deletedRows: 6,
  /** The meta group keeps former and copied default retention policies, and the alias of a policy. */
  policyDefaults: 6,
  /** Devices have tags and attributes, which their later series inherit. */
  deviceTags: 6,
  /** The trash tells UNDO which series a later deletion has matched. */
  matchedSeries: 6,
  /** The list of deletions records dropped users, and the archives that still need a deletion's expired rows. */
  deletionOwners: 6,
  /** Alert rules check for late and future points, and their progress has the findings. */
  alertBlindSpots: 6,
  /** The drop of an alert or continuous query can name the creation time of the one that its user may drop. */
  checkedDrops: 6,
  /** The meta group keeps the recent episodes of alerts. */
  alertHistory: 6,
  /** Alert rules can be paused and replaced, and need no receiver. */
  alertManagement: 6,
  /** Alert rules with FOR, WHERE or conditions on the time of a run. The meta group keeps pending instances. */
  alertConditions: 6,
  /** Dashboards with bars, XY plots or a calendar range. */
  dashboardCharts: 6,
  /** The plan can shorten a probation that a wrong clock has dated in the future. */
  shortenedProbations: 6,
  /** A deletion removes from exported tables only the rows that were visible in the cluster. */
  visibleExportDeletions: 7,
  /** The list of deletions records those that an UNDO could not finish, and a later UNDO resumes them. */
  resumedUndo: 7,
  /** A deletion by value can have ranges of several consecutive rows. */
  deletedRuns: 7,
} as const;

export type Feature = keyof typeof FEATURES;

/** True once all members support the feature. Without a cluster version, every feature counts as supported. */
export function supports(
  { clusterVersion = Number.POSITIVE_INFINITY }: { readonly clusterVersion?: number },
  feature: Feature,
): boolean {
  return clusterVersion >= FEATURES[feature];
}

/**
 * Returns the error for a feature that the cluster version does not have yet. `what` starts the message, for example
 * "rows can be exported". The error is transient: HTTP responds with 503, and senders keep their data and retry.
 * Released nodes and tools recognize it by the phrase after `what`, which therefore must not change.
 */
export function upgradeRequired(feature: Feature, what: string, explanation?: string): RingtideError {
  const ending = explanation === undefined ? "this version" : `version ${VERSION}: ${explanation}`;
  return new RingtideError("UNSUPPORTED", `${what} once all nodes have ${ending}`, { details: { feature } });
}
