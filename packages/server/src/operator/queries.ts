import { RingtideError } from "@ringtide/common";
import type { QueriesReport } from "@ringtide/proto";
import type { Serving } from "../readiness.ts";

/** Lists the running and the most recent slow queries of all nodes. The caller checks the privilege MONITOR. */
export async function queriesReport(_serving: Serving): Promise<QueriesReport> {
  throw new RingtideError("UNSUPPORTED", "the list of queries is not available");
}
