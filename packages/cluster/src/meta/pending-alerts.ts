/* The instances of an alert rule whose condition has not yet held for the duration of FOR. */

import * as v from "valibot";
import { fields, listOf, TEXTS, TICKS } from "../base/command-schema.ts";

/** The limit applies to the pending and to the firing instances of a rule separately. */
export const MAX_RULE_INSTANCES = 1000;

/**
 * For a tag set: the paths in default retention policies that the rule read beside its own when it computed the values.
 * They decide who may see the instance. Requires cluster version 7.
 */
export const FOLLOWED_PATHS = v.exactOptional(listOf(v.string()));

/** Times are ticks. */
const PENDING_INSTANCE = fields({
  /** The device or tag set. */
  key: v.string(),
  labels: TEXTS,
  /** The values at `startsAt`. */
  values: TEXTS,
  /** The first run in which the condition held. */
  startsAt: TICKS,
  /** The earliest time at which the instance can fire. */
  dueAt: TICKS,
  followedPaths: FOLLOWED_PATHS,
});
export type PendingInstance = v.InferOutput<typeof PENDING_INSTANCE>;

export const PENDING_CHANGES = fields({
  added: listOf(PENDING_INSTANCE, MAX_RULE_INSTANCES + 1),
  /** The instances that end without firing. */
  ended: listOf(fields({ key: v.string() }), MAX_RULE_INSTANCES + 1),
  /** The duration of skipped runs, by which the remaining instances are due later. */
  delay: TICKS,
});
export type PendingChanges = v.InferOutput<typeof PENDING_CHANGES>;

const NO_CHANGES: PendingChanges = { added: [], ended: [], delay: "0" };

/** An instance stays pending until its episode is stored, so it does not start over if there is no space for that. */
export function changedPending(
  pending: readonly PendingInstance[],
  fired: readonly { readonly key: string }[],
  { added, ended, delay }: PendingChanges = NO_CHANGES,
): readonly PendingInstance[] {
  const removed = new Set([...fired, ...ended, ...added].map(({ key }) => key));
  return pending
    .filter(({ key }) => !removed.has(key))
    .map((instance) => ({ ...instance, dueAt: String(BigInt(instance.dueAt) + BigInt(delay)) }))
    .concat(added);
}
