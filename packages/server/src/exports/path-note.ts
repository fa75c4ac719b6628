import { asRingtideError, withQuotedEnd } from "@ringtide/common";
import { isAboutMissingSeries } from "@ringtide/query";
import type { Principal } from "@ringtide/session";
import { NOWHERE } from "@ringtide/sql";
import type { Serving } from "../readiness.ts";

const TIMEOUT_MS = 3000;

/**
 * Returns a note if no series matches the path of a new task. That is not an error, since the series may be created
 * later. The query runs with the user's privileges, so its hint reveals nothing that the user may not read.
 */
export async function noteOnPath(
  { sessions }: Serving,
  principal: Principal,
  path: string,
): Promise<string | undefined> {
  const session = sessions.ownSession();
  session.principal = principal;
  const pattern = { text: path, place: NOWHERE };
  try {
    const result = await sessions.perform(
      session,
      { kind: "showTimeseries", path: pattern, limit: 1, offset: 0 },
      {
        ...{ sql: `SHOW TIMESERIES ${withQuotedEnd(path)} LIMIT 1`, statementId: 1, numbering: undefined },
        ...{ timeoutMs: TIMEOUT_MS, consistency: "mid", signal: new AbortController().signal },
        hasChosenPolicies: true,
      },
    );
    if (result.kind !== "rows") return undefined;
    for await (const { rows } of result.rows.batches) if (rows > 0) return undefined;
    return result.rows.notes?.find(isAboutMissingSeries)?.text ?? `no series match ${path}`;
  } catch (error) {
    return `could not check whether any series match ${path}: ${asRingtideError(error).message}`;
  }
}
