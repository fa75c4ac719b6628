import { isRingtideError, type Session } from "@ringtide/client";
import { sleep } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { SqlError, SqlState } from "../base/errors.ts";

const CHECK_MS = 1000;

/**
 * Aborts `login` once the cluster refuses the token of its session, and returns when `login` is aborted. A connection
 * that is idle, or reads only files, would not notice that by itself. Never rejects.
 */
export async function watchToken(session: Session, login: AbortController): Promise<void> {
  while (!login.signal.aborted) {
    try {
      await sleep(systemClock, CHECK_MS, login.signal);
      await (await session.execute("SHOW VERSION")).toArray();
    } catch (error) {
      // After any other error, the token's state is unknown, and the connection's own statements report the cause.
      if (isRingtideError(error, "UNAUTHENTICATED"))
        login.abort(new SqlError(SqlState.invalidAuthorization, error.message));
    }
  }
}
