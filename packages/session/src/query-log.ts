import type { Deadline } from "@ringtide/common";
import type { SessionServiceOptions } from "./options.ts";
import type { Told } from "./requests.ts";

/** Longer statements are truncated in the log. */
const MAX_SQL_CHARACTERS = 1000;

interface LoggedQuery {
  readonly sql: string;
  readonly deadline: Deadline;
  /** True if the query is logged even when it is fast. */
  readonly isTraced: boolean;
}

/** Returns a function that logs the query at its end, if it was slow or is traced. Only the first call counts. */
export function queryLog(
  options: Pick<SessionServiceOptions, "logger" | "slowQueryMs">,
  { sql, deadline, isTraced }: LoggedQuery,
): (query: Told | undefined) => void {
  let isOver = false;
  return (query) => {
    if (isOver) return;
    isOver = true;
    const ms = Math.round(deadline.timeoutMs - deadline.leftMs);
    const isSlow = ms >= options.slowQueryMs;
    if (!isSlow && !isTraced) return;
    const { groups, series, bytes, blocks } = query?.received() ?? {};
    const steps = query?.steps() ?? [];
    const fields = {
      ...{ ms, sql: sql.slice(0, MAX_SQL_CHARACTERS), groups, series, bytes },
      ...(blocks !== undefined && { blocksRead: blocks.decoded, blocksSkipped: blocks.inRange - blocks.decoded }),
      ...(steps.length > 0 && { steps }),
    };
    if (isSlow) options.logger.warn("slow query", fields);
    else options.logger.info("traced query", fields);
  };
}
