/* Turns the outcome of a run into changes of the rule's stored instances. */
import {
  type Episode,
  FAILING_INSTANCE,
  type InstanceBudget,
  type InstanceChanges,
  OVERFLOW_INSTANCE,
} from "@ringtide/cluster";
import type { RingtideError } from "@ringtide/common";
import { shortened } from "../continuous/assignment.ts";
import type { Verdicts } from "./instances.ts";

interface FinishedRun {
  readonly at: bigint;
  readonly now: bigint;
  /** The episodes that were firing before the run, by key. */
  readonly firing: ReadonlyMap<string, Episode>;
  readonly budget: InstanceBudget;
  /** True if the run may have left out silent instances. */
  readonly omitsSilent: boolean;
}

export function changesOfRun(verdicts: Verdicts, run: FinishedRun): InstanceChanges {
  const { firing, budget } = run;
  const at = String(run.at);
  const fired = verdicts.fired
    .map(({ key, labels, values, lateWindow, followedPaths }): InstanceChanges["fired"][number] => {
      const episode = { key, labels, values, startsAt: at, ...(followedPaths && { followedPaths }) };
      return lateWindow === undefined ? episode : { ...episode, lateWindow: String(lateWindow) };
    })
    .filter((episode) => budget.take(episode));
  const resolved: InstanceChanges["resolved"][number][] = [
    ...verdicts.resolved.map(({ key, values, followedPaths }) => {
      const fits = budget.takeBytes(values) && (followedPaths === undefined || budget.takeBytes(followedPaths));
      // An instance must resolve even if there is no space for its values.
      return fits ? { key, at, values, ...(followedPaths && { followedPaths }) } : { key, at };
    }),
    ...verdicts.removed.map((key) => ({ key, at, isRemoved: true as const })),
  ];
  const overflow = verdicts.overflow + verdicts.fired.length - fired.length;
  const before = overflowOf(firing);
  if (run.omitsSilent ? overflow > before : overflow !== before) {
    const key = OVERFLOW_INSTANCE;
    if (overflow === 0) resolved.push({ key, at });
    else fired.push({ key, labels: { overflow: "true" }, values: { instances: String(overflow) }, startsAt: at });
  }
  if (firing.has(FAILING_INSTANCE)) resolved.push({ key: FAILING_INSTANCE, at: String(run.now) });
  return { fired, resolved };
}

export function changesOfFailure(rule: string, { code, message }: RingtideError, now: bigint): InstanceChanges {
  const values = { error: shortened(`${code}: ${message}`) };
  return { fired: [{ key: FAILING_INSTANCE, labels: { rule }, values, startsAt: String(now) }], resolved: [] };
}

/** Returns the number of instances that would fire, but exceed the limits. */
export function overflowOf(firing: ReadonlyMap<string, Episode>): number {
  return Number(firing.get(OVERFLOW_INSTANCE)?.values["instances"] ?? 0);
}
