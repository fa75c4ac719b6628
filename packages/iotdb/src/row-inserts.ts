import { asRingtideError, hasCode } from "@ringtide/common";
import type { WrittenRow } from "@ringtide/engine";
import { partlyRefused, type RefusedSeries, refusedIn } from "@ringtide/session";
import type { ClientConnection } from "./connection.ts";
import type { Status } from "./generated/messages.ts";
import { type Statuses, SUCCESS } from "./status.ts";

/** The maximum number of parts per write. More are split into consecutive writes. */
export const MAX_TOGETHER = 1000;

/** The rows of one part of a request. Each part has its own status. */
export type RowsOfPart = readonly WrittenRow[];

/** Writes rows, converting their values to the types of their series. Returns the status of each part. */
export async function insertInLots(
  client: ClientConnection,
  parts: readonly RowsOfPart[],
  isAligned = false,
): Promise<readonly Status[]> {
  const outcomes: Status[] = [];
  for (let from = 0; from < parts.length; from += MAX_TOGETHER)
    outcomes.push(...(await insertTogether(client, parts.slice(from, from + MAX_TOGETHER), isAligned)));
  return outcomes;
}

/** Writes the parts together. If one is invalid, writes them one at a time, so that each gets its own status. */
export async function insertTogether(
  client: ClientConnection,
  parts: readonly RowsOfPart[],
  isAligned = false,
): Promise<readonly Status[]> {
  const { session, statuses } = client;
  const { calls } = client.options;
  const sinceMs = calls.nowMs;
  try {
    const { affected } = await session.insertRows(parts.flat(), isAligned);
    calls.inserted(sinceMs, affected);
    return parts.map(() => SUCCESS);
  } catch (error) {
    const refused = refusedIn(error);
    if (refused !== undefined) {
      const outcomes = outcomesOf(parts, refused, statuses);
      calls.inserted(sinceMs, parts.filter((_, i) => outcomes[i] === SUCCESS).flat().length);
      calls.failed(error);
      return outcomes;
    }
    const isWrong = asRingtideError(error).spec.judges !== undefined || hasCode(error, "NO_PERMISSION");
    if (parts.length === 1 || !isWrong) {
      calls.failed(error);
      return parts.map(() => statuses.of(error));
    }
    const outcomes: Status[] = [];
    for (const part of parts) outcomes.push(...(await insertTogether(client, [part], isAligned)));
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
