/* Replicas apply a deletion of time ranges without reading its points. Only a query before it can count them. */

import type { Written } from "@ringtide/cluster";
import { asRingtideError, counted, hasCode } from "@ringtide/common";
import type { DeleteDataStatement } from "@ringtide/sql";
import { valuesIn } from "@ringtide/tsfile";
import type { Guard } from "../access/guard.ts";
import { needsToQuery } from "../access/needs.ts";
import type { Queries } from "../queries.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { countedSeries } from "../summaries.ts";

interface CountContext {
  readonly guard: Guard;
  readonly queries: Queries;
  readonly session: Session;
  readonly request: StatementRequest;
  readonly now: bigint;
}

type Count = { readonly series: number; readonly points: number } | { readonly obstacle: string };

/** The client waits for a deletion only as long as for any other write. */
const COUNT_MS = 2000;

/** Runs a deletion whose `affected` counts the matching series, and adds its summary if the caller takes one. */
export async function withCountedPoints<T extends Written>(
  deletion: DeleteDataStatement,
  context: CountContext,
  run: () => Promise<T>,
): Promise<T & { readonly summary?: string }> {
  if (context.request.takesSummary !== true) return await run();
  const count = await countPoints(deletion, context);
  const written = await run();
  return { ...written, summary: summaryOf(count, written.affected) };
}

function summaryOf(count: Count, series: number): string {
  if (series === 0) return "deleted 0 points: no series matches";
  if ("points" in count && count.series === series)
    return `deleted ${counted(count.points, "point")} from ${countedSeries(series)}`;
  const obstacle = "obstacle" in count ? count.obstacle : "some series are new, or not readable";
  return `deleted any matching points from ${countedSeries(series)} (not counted: ${obstacle})`;
}

async function countPoints(
  deletion: DeleteDataStatement,
  { guard, queries, session, request, now }: CountContext,
): Promise<Count> {
  if (request.numbering?.retry) return { obstacle: "the statement was retried" };
  const statement = { kind: "explainDeletion", deletion } as const;
  try {
    const view = guard.viewOf(session.principal, needsToQuery(statement));
    // The deletion already counts against the user's limits.
    const watch = { view, check: () => undefined, end: () => undefined };
    const limited = { ...request, timeoutMs: COUNT_MS, consistency: "strong" } as const;
    const [, series, points, isComplete] = await queries.use(
      { session, statement, request: limited, now, watch },
      async ({ open }) => {
        const batches = await Array.fromAsync((await open(statement, {})).batches);
        return batches.flatMap(({ columns }) => columns.flatMap((column) => valuesIn(column)));
      },
    );
    return isComplete === true ? { series: Number(series), points: Number(points) } : { obstacle: "too many devices" };
  } catch (error) {
    if (hasCode(error, "QUERY_CANCELLED")) throw error;
    return { obstacle: asRingtideError(error).code };
  }
}
