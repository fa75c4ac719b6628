import {
  type ClusterApi,
  type ContinuousProgress,
  type ContinuousQuery,
  isNews,
  type NodeStatus,
} from "@ringtide/cluster";
import { type NodeId, Pacer, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import { roughTicks } from "@ringtide/sql";
import type { SessionServiceOptions } from "../options.ts";
import { upgradedDefinition } from "../stored-texts.ts";
import type { Chains } from "./chains.ts";
import { type Definition, type Definitions, firstUndoneRun, neededBefore } from "./definition.ts";
import { FEEDS_ITSELF, LEAVES_GAPS } from "./inexactness.ts";
import type { RunRange } from "./schedule.ts";
import { lossByTtl } from "./ttl-notes.ts";

/** The state of a continuous query, for SHOW and `nodetool doctor`. The values of `state` are a public interface. */
export interface ContinuousState {
  readonly name: string;
  readonly user: string;
  readonly sql: string;
  readonly created: bigint;
  /** The parsed query, or undefined if this node cannot parse it. */
  readonly definition: Definition | undefined;
  readonly state: "active" | "waiting" | "behind" | "retrying" | "standing still" | "read-only";
  /** 0 if the query is not assigned yet. */
  readonly node: NodeId;
  /** The range that the last run read. */
  readonly lastRange: RunRange | undefined;
  /** How long the first run that is not done has been due. */
  readonly lagMs: number;
  /** True if the lag exceeds both one interval and one minute. */
  readonly isLate: boolean;
  readonly skipped: number;
  readonly error: string | undefined;
  /** When a run last recorded an error. Unknown for those of earlier releases. */
  readonly errorAt?: bigint;
  /** Describes the series that a recent run has skipped. */
  readonly omission: ContinuousProgress["omission"];
  readonly output: ContinuousProgress["output"];
  /** The upstream query that a due run is waiting for. */
  readonly waitsFor: ContinuousQuery | undefined;
  /** Says which results may be wrong, because changes of their source rows were not repaired. */
  readonly unrepaired: string | undefined;
  readonly withoutRepair: boolean;
  /** True while a REFRESH is not done. */
  readonly isRefreshing: boolean;
  /** Why its target differs from its SELECT over the whole period, with advice. */
  readonly inexactness: string | undefined;
}

export const LATE_MS = 60_000;

/** Returns the states, sorted by name. `statuses` supply the progress that the meta group has not stored yet. */
export async function statesOf(
  { cluster, clock, precision }: SessionServiceOptions,
  { definitions, chains }: { readonly definitions: Definitions; readonly chains: Chains },
  statuses: Iterable<NodeStatus | undefined>,
): Promise<readonly ContinuousState[]> {
  await chains.follow();
  const { continuousQueries, isReadOnly } = cluster.metaState;
  const progressOf = latestProgress(statuses);
  const now = cluster.time.nowTicks();
  const msOf = (ticks: bigint) => Number(ticks / TICKS_PER_MS[precision]);
  const pacer = new Pacer(clock);
  const states: ContinuousState[] = [];
  for (const query of continuousQueries) {
    if (pacer.isDue) await pacer.pace();
    const { name, user, sql, created } = upgradedDefinition(query.order, false, precision);
    const progress = progressOf(query);
    const read = definitions.of(query.order);
    const definition = read instanceof RingtideError ? undefined : read;
    const next = progress.next === undefined ? definition?.schedule.first : BigInt(progress.next);
    const undone = definition === undefined ? next : firstUndoneRun(definition, progress);
    const lagMs = Math.max(0, msOf(now - (undone ?? now)));
    const everyMs = definition === undefined ? 0 : msOf(roughTicks(definition.timing.every, precision));
    const isLate = lagMs > Math.max(everyMs, LATE_MS);
    const slowest = definition && lagMs > 0 ? chains.slowestFor(definition, progressOf) : undefined;
    const needed = next === undefined ? undefined : definition && neededBefore(definition, next);
    const isDue = next !== undefined && next <= now;
    const waitsFor =
      slowest && isDue && needed !== undefined && slowest.writtenBefore < needed ? slowest.query : undefined;
    const unrepaired = unrepairedOf(progress, now);
    const errors = new Set([progress.error, unrepaired].filter((text) => text !== undefined));
    states.push({
      ...{ name, user, sql, created: BigInt(created), definition, node: query.node, lagMs, isLate },
      state: stateOf(query, progress, { isReadOnly, isLate, isWaiting: waitsFor !== undefined }),
      output: progress.output,
      omission: progress.omission,
      waitsFor,
      unrepaired,
      withoutRepair: query.order.withoutRepair === true,
      isRefreshing: (query.refreshes ?? []).some(({ number }) => number > (progress.refreshed ?? 0)),
      inexactness: definition && inexactnessNow(definition, chains, cluster),
      lastRange: progress.last === undefined ? undefined : definition?.schedule.rangeOf(BigInt(progress.last)),
      skipped: progress.skipped,
      ...(progress.errorAt !== undefined && !query.isOrphan && { errorAt: BigInt(progress.errorAt) }),
      error: query.isOrphan
        ? `its creator ${user} was dropped: give the query to another user with REASSIGN OWNED, or drop it`
        : [...errors].join("; ") || undefined,
    });
  }
  return states.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function unrepairedOf({ unrepaired, repairError }: ContinuousProgress, now: bigint): string | undefined {
  const texts = [
    ...(unrepaired !== undefined && BigInt(unrepaired.until) > now ? [unrepaired.text] : []),
    ...(repairError === undefined
      ? []
      : [`its repairs fail, so late rows and deletions are not counted yet: ${repairError}`]),
  ];
  return texts.join("; ") || undefined;
}

/** Returns a function that finds the newest progress of a query, in `statuses` or else in the meta state. */
export function latestProgress(
  statuses: Iterable<NodeStatus | undefined>,
): (query: ContinuousQuery) => ContinuousProgress {
  const notes = Map.groupBy(
    Array.from(statuses, (status) => status?.unsavedProgress ?? []).flat(),
    ({ place }) => place,
  );
  return (query) => (notes.get(query.place)?.find((note) => isNews(note, query)) ?? query).progress;
}

function inexactnessNow(definition: Definition, chains: Chains, cluster: ClusterApi): string | undefined {
  // Its paths name no fields, so a cycle says nothing.
  if (definition.translated !== undefined) return lossByTtl(definition, chains, cluster);
  // IoTDB specifies such gaps, and its clients use them for sampling.
  const isMeant = definition.inexactness === LEAVES_GAPS && definition.dialect.name !== "ringtide";
  const own = isMeant ? undefined : definition.inexactness;
  return own ?? (chains.feedsItself(definition) ? FEEDS_ITSELF : lossByTtl(definition, chains, cluster));
}

function stateOf(
  { isOrphan }: ContinuousQuery,
  { trouble }: ContinuousProgress,
  { isReadOnly, isLate, isWaiting }: Record<"isReadOnly" | "isLate" | "isWaiting", boolean>,
): ContinuousState["state"] {
  if (isOrphan === true || trouble === "lasting") return "standing still";
  if (isReadOnly) return "read-only";
  if (isWaiting) return "waiting";
  if (trouble === "passing") return "retrying";
  return isLate ? "behind" : "active";
}
