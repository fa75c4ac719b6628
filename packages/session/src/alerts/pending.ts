/* Implements FOR: an instance is pending until WHEN has held for that long. */
import { type InstanceBudget, OVERFLOW_INSTANCE, type PendingChanges, type PendingInstance } from "@ringtide/cluster";
import { counted } from "@ringtide/common";
import type { Instance, Verdicts } from "./instances.ts";

interface PendingRun {
  readonly at: bigint;
  readonly forTicks: bigint;
  /** The duration of the runs that were skipped just before this one. WHEN may not have held, so it does not count. */
  readonly skippedTicks: bigint;
  /** The instances that were pending before the run. */
  readonly pending: readonly PendingInstance[];
  /** The space for more pending instances. */
  readonly budget: InstanceBudget;
  readonly isOverflowFiring: boolean;
  /** True if the run may have left out silent instances. */
  readonly omitsSilent: boolean;
}

export interface PendingOutcome {
  /** Only the instances that are due fire. */
  readonly verdicts: Verdicts;
  readonly changes?: PendingChanges;
  /** The instances that ended without firing, because no further point arrived. */
  readonly expired: readonly PendingInstance[];
  /** Why other instances may fail to fire. */
  readonly notes: readonly string[];
}

export function applyFor(verdicts: Verdicts, run: PendingRun): PendingOutcome {
  const { at, forTicks, skippedTicks, pending, budget } = run;
  const times = { startsAt: String(at), dueAt: String(at + forTicks) };
  const added = verdicts.fired
    .map(
      ({ key, labels, values, followedPaths }): PendingInstance => ({
        key,
        labels,
        values,
        ...times,
        ...(followedPaths && { followedPaths }),
      }),
    )
    .filter((instance) => budget.take(instance));
  // The instances beyond the limits wait together, as one pending instance.
  const untracked = verdicts.overflow + verdicts.fired.length - added.length;
  let isOverflowDue = run.isOverflowFiring;
  if (untracked > 0 && !isOverflowDue && !pending.some(({ key }) => key === OVERFLOW_INSTANCE))
    added.push({ key: OVERFLOW_INSTANCE, labels: {}, values: { instances: String(untracked) }, ...times });

  const fired: Instance[] = [];
  const ended: string[] = [];
  const expired: PendingInstance[] = [];
  for (const instance of pending) {
    const { key, startsAt, dueAt } = instance;
    const due = BigInt(dueAt) + skippedTicks;
    const verdict = verdicts.pending.get(key);
    // After the clocks were set back, the instance must not wait for its old time.
    if (at < BigInt(startsAt)) ended.push(key);
    else if (key === OVERFLOW_INSTANCE) {
      if (untracked === 0 && !run.omitsSilent) ended.push(key);
      else if (at >= due) isOverflowDue = true;
    } else if (verdict === undefined) ended.push(key);
    else if (verdict === "null") {
      // A sparse sender needs time for its next point, but a reading at dusk and one at dawn are not one condition.
      if (at >= due + forTicks) expired.push(instance);
    } else if (verdict !== "ignored silence" && at >= due) fired.push(verdict);
  }

  ended.push(...expired.map(({ key }) => key));
  const changes = { added, ended: ended.map((key) => ({ key })), delay: String(skippedTicks) };
  const hasChanges = added.length + changes.ended.length > 0 || (skippedTicks > 0n && pending.length > 0);
  return {
    verdicts: { ...verdicts, fired, overflow: isOverflowDue ? untracked : 0 },
    ...(hasChanges && { changes }),
    expired,
    notes:
      isOverflowDue || untracked === 0
        ? []
        : [`${counted(untracked, "pending instance")} exceeded the limits, and can fire only as overflow`],
  };
}
