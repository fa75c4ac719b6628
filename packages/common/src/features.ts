/**
 * The cluster version that brings each feature: from that version on, all members know it. A node checks this before it
 * sends something new or writes it to a log.
 *
 * Versions 1 to 3 are released, as 0.1.0 to 0.3.0, and get no more features: a released node would report the version
 * without knowing them. Whatever is new between nodes or on disk comes with version 4.
 */
export const FEATURES = {
  /** Commands that change the members of the cluster, and where replicas should be. */
  plan: 2,
  /** Commands that change users and roles. */
  users: 2,
  /** Leaders give rows their times, and get values as they were typed. */
  writtenRows: 2,
  /** A series may have other series below it. */
  nestedSeries: 2,
  /** All that today's rules for writes allow. */
  newestWriteRules: 2,
  /** Points expire by the time on which a majority of the nodes agrees. */
  agreedExpiry: 2,
  /** Patterns such as `d*`. */
  partialWildcards: 2,
  /** The mark `!` after a path: it does not stand for what is below it. */
  exactDepth: 2,
  /** Replicas name the columns of aggregates. */
  namedColumns: 2,
  /** Replicas number the series of an answer. */
  numberedSeries: 2,
  /** Windows of whole days follow the calendar of the time zone. */
  calendarDays: 2,
  /** FILL finds values in windows outside the range. */
  outerWindows: 2,
  /** The command that renews a credential. */
  renewedCredentials: 3,
  /** Replicas leave out of an answer what its user may not see. */
  hiddenSeries: 3,
  /** A time to live can hold for the storage groups below a path. */
  ttlBelow: 3,
  /** The news that a group has split says which slots it has kept. */
  splitSlots: 3,
  /** Names with a quote, a backslash or a line feed inside. */
  anyName: 3,
  /** A linear FILL adds a part of the difference to the first value of a line. */
  exactLines: 3,
  /** Replicas filter by conditions that are computed, such as `a > b + 1` and LIKE. */
  computedFilters: 3,
  /** SELECT LAST finds the last point for which a condition on time holds. */
  lastPassing: 3,
  /** Replicas send last points without their names to a node that has those. */
  lastNames: 3,
  /** A replica that asks its leader for a read says its term, which may spare the leader a round of heartbeats. */
  followerConfirmedReads: 3,
  /** FILL at one time knows previousUntilLast, and looks at each device by itself. */
  newFills: 3,
  /** Aggregates that came after `last_value`, and several levels of GROUP BY. */
  laterAggregates: 3,
  /** Replicas count the blocks that a query reads, for EXPLAIN ANALYZE. */
  countedBlocks: 3,
  /** Groups know the copies of their rows outside, and close files for them. */
  feeds: 3,
  /** The cluster knows which others send it their rows. */
  sources: 3,
  /** Checkpoints have a digest over everything that the log has changed. */
  stateDigests: 3,
  /** A FLUSH can ask for digests of all that a replica has. */
  contentDigests: 3,
  /** What is left of a data file can take its place. */
  replacedFiles: 3,
  /** Tasks that export rows to tables, and the privilege EXPORT. */
  exports: 3,
  /** Groups close their newest rows for a backup, and the cluster remembers the last one. */
  backups: 3,
  /** Single rows as plain values, and one entry for those of several requests. */
  plainRows: 3,
  /** The cluster can be read-only. */
  mode: 3,
  /** Times to live of any path, and settings of storage groups. */
  ttlOfPaths: 3,
  /** Nodes tell each other their queries, and end them on request. */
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
  /** Templates with nested series, such as `GPS.lat`. */
  nestedTemplates: 4,
} as const;

/** True once all members know the feature. Without a version, they know what this node knows. */
export function knows(
  { clusterVersion = Number.POSITIVE_INFINITY }: { readonly clusterVersion?: number },
  feature: keyof typeof FEATURES,
): boolean {
  return clusterVersion >= FEATURES[feature];
}
