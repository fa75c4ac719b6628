/*
 * A stored text without `sqlVersion` has the meaning that releases up to 0.6.0 gave it. Nodes run its explicit form, which
 * replaces it in the meta state once all nodes have this release.
 */

import {
  type ClusterApi,
  type ContinuousDefinition,
  MAX_CONTINUOUS_SQL_LENGTH,
  requireFeature,
} from "@ringtide/cluster";
import { type Precision, supports } from "@ringtide/common";
import { type MeaningChange, SQL_VERSION, type UpgradedText, upgradeText } from "@ringtide/sql";

interface Explanation {
  /** Names the part of a statement. */
  readonly subject: string;
  readonly effect: string;
  readonly advice: string;
}

export const MEANING_CHANGES: Readonly<Record<MeaningChange, Explanation>> = {
  countIf: {
    subject: "count_if without a second argument",
    effect: "now counts rows instead of runs",
    advice: "to count runs, write count_if(c, 1)",
  },
  percentile: {
    subject: "percentile with a percentage below 1",
    effect: "is now refused as ambiguous",
    advice: "write percentile(x, 95) for 95%, or percentile(x, 'percent'='0.95') for 0.95%",
  },
  devices: {
    subject: "a condition or expression over several devices",
    effect: "is now evaluated for each device by itself, or is refused without ALIGN BY DEVICE",
    advice:
      "to use a series of another device, write its full path in WHERE, or add ALIGN BY DEVICE and a reference series",
  },
  tagSets: {
    subject: "a function or FILL of consecutive rows in a tag set or subquery",
    effect: "now sees each device by itself, instead of the interleaved rows of all",
    advice: "the result is the same where each tag set has one device",
  },
  locf: {
    subject: "an aggregate of locf",
    effect: "no longer counts each row once: avg is now weighted by time, and an ambiguous aggregate is refused",
    advice: "to aggregate the rows in which a series s has a point, add WHERE s IS NOT NULL",
  },
  fill: {
    subject: "FILL(previous)",
    effect: "now starts with the value from before the time range, instead of leaving the first rows empty",
    advice: "to fill only within the range, put FILL into an outer query",
  },
  invalid: {
    subject: "syntax that only one of the releases accepts",
    effect: "is refused by this release",
    advice: "run the statement to see the error",
  },
};

const upgraded = new WeakMap<ContinuousDefinition, ContinuousDefinition>();

/** The statements of IoTDB's dialects and InfluxQL have kept their meaning. */
export function needsUpgrade({ dialect, sqlVersion }: ContinuousDefinition): boolean {
  return dialect === "ringtide" && sqlVersion === undefined;
}

/** Returns the definition as it is, or will be, after its rewrite. */
export function upgradedDefinition(
  order: ContinuousDefinition,
  isAlert: boolean,
  precision: Precision,
): ContinuousDefinition {
  if (!needsUpgrade(order)) return order;
  let result = upgraded.get(order);
  if (result === undefined) {
    const { sql, changes, valueNames } = upgradeDefinitionText(order, isAlert, precision);
    result = { ...order, sql, sqlVersion: SQL_VERSION, changes, ...(valueNames && { valueNames }) };
    upgraded.set(order, result);
  }
  return result;
}

function upgradeDefinitionText(order: ContinuousDefinition, isAlert: boolean, precision: Precision): UpgradedText {
  const stored = {
    hasWholeNames: isAlert || order.hasWholeNames === true,
    resolvesQuotedNames: order.resolvesQuotedNames === true,
  };
  return upgradeText(order.sql, { precision, maxLength: MAX_CONTINUOUS_SQL_LENGTH, stored });
}

/** Returns a new definition as it must be stored. See `requireSameMeaning` for its error. */
export async function versionedDefinition(
  cluster: ClusterApi,
  order: ContinuousDefinition,
  isAlert: boolean,
): Promise<ContinuousDefinition> {
  if (!needsUpgrade(order)) return order;
  if (!supports(cluster.metaState, "sqlVersions")) {
    const { differences } = upgradeDefinitionText(order, isAlert, cluster.record.precision);
    await requireSameMeaning(cluster, isAlert ? "this alert" : "this continuous query", differences);
  }
  return supports(cluster.metaState, "sqlVersions") ? { ...order, sqlVersion: SQL_VERSION } : order;
}

/** Throws UNSUPPORTED for a new text with differences, as long as a node of 0.6.0 may run it. */
export async function requireSameMeaning(
  cluster: ClusterApi,
  name: string,
  [difference]: readonly MeaningChange[],
): Promise<void> {
  if (difference === undefined) return;
  const { subject } = MEANING_CHANGES[difference];
  await requireFeature(
    cluster,
    "sqlVersions",
    `${name} has ${subject}, which 0.6.0 reads differently. It can be stored`,
  );
}
