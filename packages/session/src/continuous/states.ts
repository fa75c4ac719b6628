import { type ContinuousProgress, type ContinuousQuery, isNews, type NodeStatus } from "@ringtide/cluster";
import { type NodeId, Pacer, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import { roughTicks } from "@ringtide/sql";
import type { SessionServiceOptions } from "../options.ts";
import type { Definition, Definitions } from "./definition.ts";
import type { RunRange } from "./schedule.ts";

/** How a continuous query is doing. */
export interface ContinuousState {
  readonly name: string;
  readonly user: string;
  readonly sql: string;
  readonly created: bigint;
  /** Undefined when this node cannot read it. */
  readonly definition: Definition | undefined;
  readonly state: "active" | "behind" | "retrying" | "standing still" | "read-only";
  /** 0: none yet. */
  readonly node: NodeId;
  /** What the last run has read. */
  readonly lastRange: RunRange | undefined;
  /** For how long the next run has been due. */
  readonly lagMs: number;
  /** The lag is more than one interval, and more than a minute. */
  readonly isLate: boolean;
  readonly skipped: number;
  readonly error: string | undefined;
}

const LATE_MS = 60_000;

/** In the order of their names. `statuses` have what the meta group does not know yet. */
export async function statesOf(
  { cluster, clock, precision }: SessionServiceOptions,
  definitions: Definitions,
  statuses: Iterable<NodeStatus | undefined>,
): Promise<readonly ContinuousState[]> {
  const { continuousQueries, isReadOnly } = cluster.metaState;
  const notes = Map.groupBy(
    Array.from(statuses, (status) => status?.unsavedProgress ?? []).flat(),
    ({ place }) => place,
  );
  const now = cluster.time.nowTicks();
  const msOf = (ticks: bigint) => Number(ticks / TICKS_PER_MS[precision]);
  const pacer = new Pacer(clock);
  const states: ContinuousState[] = [];
  for (const query of continuousQueries) {
    if (pacer.isDue) await pacer.pace();
    const { name, user, sql, created } = query.order;
    const { progress } = notes.get(query.place)?.find((note) => isNews(note, query)) ?? query;
    const read = definitions.of(query.order);
    const definition = read instanceof RingtideError ? undefined : read;
    const next = progress.next === undefined ? definition?.schedule.first : BigInt(progress.next);
    const lagMs = Math.max(0, msOf(now - (next ?? now)));
    const everyMs = definition === undefined ? 0 : msOf(roughTicks(definition.statement.every, precision));
    const isLate = lagMs > Math.max(everyMs, LATE_MS);
    states.push({
      ...{ name, user, sql, created: BigInt(created), definition, node: query.node, lagMs, isLate },
      state: stateOf(query, progress, isReadOnly, isLate),
      lastRange: progress.last === undefined ? undefined : definition?.schedule.rangeOf(BigInt(progress.last)),
      skipped: progress.skipped,
      error: query.isOrphan ? `its creator ${user} was dropped: drop the query, and create it again` : progress.error,
    });
  }
  return states.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function stateOf(
  { isOrphan }: ContinuousQuery,
  { trouble }: ContinuousProgress,
  isReadOnly: boolean,
  isLate: boolean,
): ContinuousState["state"] {
  if (isOrphan === true || trouble === "lasting") return "standing still";
  if (isReadOnly) return "read-only";
  if (trouble === "passing") return "retrying";
  return isLate ? "behind" : "active";
}
