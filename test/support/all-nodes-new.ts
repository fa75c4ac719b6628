import type { Session } from "@ringtide/client";
import { ask } from "@ringtide/testkit/sql-model/model";
import { eventually } from "@ringtide/testkit/testing";

/**
 * Waits until every node knows that all nodes run this version. Until then, queries behave as in the first release:
 * FILL uses only points inside the query's time range.
 */
export async function untilAllAreNew(sessions: readonly Session[]): Promise<void> {
  await sessions[0]?.execute("INSERT INTO root.ready.d(time, s) VALUES (1, 1)");
  await eventually("every node fills from before the range", async () => {
    const sql = "SELECT last_value(s) FROM root.ready.d GROUP BY ([2, 3), 1ms) FILL(ALL[previous])";
    const answers = await Promise.all(sessions.map((session) => ask(session, sql)));
    return answers.every(({ rows }) => rows[0]?.[1] === 1);
  });
  await sessions[0]?.execute("DELETE STORAGE GROUP root.ready");
}
