/* The instances of an alert rule whose condition has not yet held for the duration of FOR. */

/** Times are ticks. */
export interface PendingInstance {
  /** The device or tag set. */
  readonly key: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The values at `startsAt`. */
  readonly values: Readonly<Record<string, string>>;
  /** The first run in which the condition held. */
  readonly startsAt: string;
  /** The earliest time at which the instance can fire. */
  readonly dueAt: string;
}

export interface PendingChanges {
  readonly added: readonly PendingInstance[];
  /** The instances that end without firing. */
  readonly ended: readonly { readonly key: string }[];
  /** The duration of skipped runs, by which the remaining instances are due later. */
  readonly delay: string;
}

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
