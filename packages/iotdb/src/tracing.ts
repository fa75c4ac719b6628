import type { Told } from "@ringtide/session";
import type { Tracing } from "./generated/messages.ts";

/** When a statement arrived and when its stages ended, in milliseconds of one clock. */
export interface StatementTimes {
  readonly beganMs: number;
  readonly parsedMs: number;
  readonly nowMs: () => number;
}

/**
 * Builds the report of TRACING SELECT, sent with the first page. Times count from the statement's arrival. Clients may
 * match the activity names, so keep them.
 */
export function tracingOf(sql: string, { received, steps }: Told, openedMs: number, times: StatementTimes): Tracing {
  const { groups, series, bytes, blocks } = received();
  const elapsed = (ms: number) => BigInt(Math.round(ms - times.beganMs));
  const answeredMs = times.nowMs();
  const activities: [string, number][] = [
    [`statement: ${sql}`, times.beganMs],
    ["parsed", times.parsedMs],
    [`scan: ${series} series of ${groups} groups, ${bytes} bytes`, openedMs],
  ];
  let doneMs = openedMs;
  for (const { name, rows, ms } of steps()) {
    doneMs = Math.min(doneMs + ms, answeredMs);
    activities.push([`${name}: ${rows} rows`, doneMs]);
  }
  activities.push(["first page answered", answeredMs]);
  return {
    activities: activities.map(([activity]) => activity),
    elapsedMs: activities.map(([, ms]) => elapsed(ms)),
    series,
    ...(blocks !== undefined && {
      files: blocks.files,
      blocks: blocks.inRange,
      rowsOfBlocks: BigInt(blocks.rows),
      blocksRead: blocks.decoded,
    }),
  };
}
