import { RingtideError } from "./errors.ts";
import { VERSION } from "./version.ts";

/**
 * The cluster version that introduces each feature: from that version on, all members support it. A node checks this
 * before it sends anything new or writes it to a log.
 *
 * Versions 1 to 6 are released (0.1.0 to 0.6.0) and must not gain features, because a released node would report the
 * version without supporting them. Anything new between nodes or on disk belongs to version 7. A node serves only from
 * version 6 on, so the features up to that version need no check.
 */
const FEATURES = {
  /** A deletion removes from exported tables only the rows that were visible in the cluster. */
  visibleExportDeletions: 7,
  /** The list of deletions records those that an UNDO could not finish, and a later UNDO resumes them. */
  resumedUndo: 7,
  /** A deletion by value can have ranges of several consecutive rows. */
  deletedRuns: 7,
  /** Other machines need a password on all client ports. */
  closedClientPorts: 7,
  /** Nodes call each other with a key that is derived from the cluster secret, and can rotate it. */
  clusterSecret: 7,
  /** The meta group keeps tokens, including the logins of the console. */
  tokens: 7,
  /** Alert rules and continuous queries can be given to another user. */
  reassignedQueries: 7,
  /** The limits on series and disk space refuse single tenants. */
  tenantLimits: 7,
  /** A query fragment names its user, so that a replica's memory limit refuses the user who holds most. */
  fragmentUsers: 7,
  /** Stored statements have the version of their SQL, and those of earlier releases are rewritten. */
  sqlVersions: 7,
  /** A response by tag set can have all that GROUP BY TAGS needs, which spares it further requests. */
  tagGroupSets: 7,
  /** A response by tag set names each device once, instead of in each message. */
  numberedDevices: 7,
  /** The search for the first time of a fleet can end at any point that is early enough. */
  earlyEnoughTime: 7,
  /** Row batches that are forwarded to a leader have numbers instead of the paths that their stream has carried. */
  numberedPaths: 7,
  /** Data groups report their changes since a position, and keep the horizons before which rows were removed. */
  changesSince: 7,
  /** Continuous queries save a position, and recompute the windows that late rows and deletions reach. */
  repairedQueries: 7,
  /** Alert rules take late points from the changes, keep their ended pauses, and follow default retention policies. */
  alertChanges: 7,
  /** The meta group keeps subscriptions. */
  subscriptions: 7,
  /** InfluxQL reads the databases of sites, and the meta group keeps the contacts and default policies of sync sources. */
  sites: 7,
  /** One entry gives a device the units of a Sparkplug birth, and those do not keep it from expiring. */
  birthUnits: 7,
} as const;

/** Features that change the effect of an entry of the meta log. The log of an earlier release replays without them. */
const REPLAYED_FEATURES = {
  /** Log entries record for sync which rows a deletion hit and which properties changed. Imports merge properties. */
  syncedChanges: 4,
  /** The meta group keeps former and copied default retention policies, and the alias of a policy. */
  policyDefaults: 6,
  /** The list of deletions records dropped users, and the archives that still need a deletion's expired rows. */
  deletionOwners: 6,
  /** The meta group keeps the recent episodes of alerts. */
  alertHistory: 6,
  /** Alert rules can be paused and replaced, and need no receiver. */
  alertManagement: 6,
} as const;

export const VERSION_OF_FEATURE = { ...REPLAYED_FEATURES, ...FEATURES } as const;

export type Feature = keyof typeof VERSION_OF_FEATURE;

/** True once all members support the feature. Without a cluster version, every feature counts as supported. */
export function supports(
  { clusterVersion = Number.POSITIVE_INFINITY }: { readonly clusterVersion?: number },
  feature: Feature,
): boolean {
  return clusterVersion >= VERSION_OF_FEATURE[feature];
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
