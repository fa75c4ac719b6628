import { asRingtideError, hasCode } from "@ringtide/common";
import type { WrittenRow } from "@ringtide/engine";
import { partlyRefused, type RefusedSeries, refusedIn } from "@ringtide/session";
import type { ClientSession } from "./client-session.ts";
import type { Status } from "./generated/messages.ts";
import { type Statuses, SUCCESS } from "./status.ts";

/** More parts are written one lot after the other. */
export const MAX_TOGETHER = 1000;

/** The rows of a part of a request. The part has an outcome of its own. */
export type RowsOfPart = readonly WrittenRow[];

/** Writes rows whose values take the types of their series. Returns the outcome of each part. */
export async function insertInLots(
  session: ClientSession,
  parts: readonly RowsOfPart[],
  isAligned = false,
): Promise<readonly Status[]> {
  const outcomes: Status[] = [];
  for (let from = 0; from < parts.length; from += MAX_TOGETHER)
    outcomes.push(...(await insertTogether(session, parts.slice(from, from + MAX_TOGETHER), isAligned)));
  return outcomes;
}

/**
 * Writes parts at once. When something is wrong with one of them, writes them one by one, so that each gets the outcome
 * that it deserves.
 */
export async function insertTogether(
  session: ClientSession,
  parts: readonly RowsOfPart[],
  isAligned = false,
): Promise<readonly Status[]> {
  const statuses = session.statuses;
  try {
    await session.insertRows(parts.flat(), isAligned);
    return parts.map(() => SUCCESS);
  } catch (error) {
    const refused = refusedIn(error);
    if (refused !== undefined) return outcomesOf(parts, refused, statuses);
    const isWrong = asRingtideError(error).spec.judges !== undefined || hasCode(error, "NO_PERMISSION");
    if (parts.length === 1 || !isWrong) return parts.map(() => statuses.of(error));
    const outcomes: Status[] = [];
    for (const part of parts) outcomes.push(...(await insertTogether(session, [part], isAligned)));
    return outcomes;
  }
}

function outcomesOf(
  parts: readonly RowsOfPart[],
  refused: readonly RefusedSeries[],
  statuses: Statuses,
): readonly Status[] {
  const byPath = Map.groupBy(refused, ({ path }) => path);
  return parts.map((rows) => {
    const own = rows.flatMap(({ device, measurements, time }) =>
      measurements.flatMap((measurement) =>
        (byPath.get(`${device}.${measurement}`) ?? []).filter(({ times }) => times?.has(String(time)) !== false),
      ),
    );
    return own.length === 0 ? SUCCESS : statuses.of(partlyRefused(own));
  });
}
