import { RingtideError } from "@ringtide/common";
import type { NodeLink } from "./node-link.ts";
import { Failover } from "./node-monitor.ts";
import type { NodePool } from "./nodes.ts";
import type { Attempt } from "./retries.ts";

/**
 * Waits for the rest of a result. If its node is suspected meanwhile, `repeat` runs the query again, and the first
 * complete result counts. The original continues, because its node may only be paused.
 */
export async function completeOrRepeat<T>(
  pool: NodePool,
  link: NodeLink,
  original: Attempt<T>,
  repeat: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  // The monitor's timeout does not apply to a result that has begun. Errors of the result are thrown below.
  const outcome = await link.monitor.waitOrFailOver(original.response).catch(() => undefined);
  if (!(outcome instanceof Failover)) return await original.response;
  pool.failOver(link, outcome.target);
  const stop = new AbortController();
  try {
    return await Promise.any([original.response, repeat(stop.signal)]);
  } catch {
    // Both have failed, and the caller knows only the original.
    return await original.response;
  } finally {
    const reason = new RingtideError("NET_TIMEOUT", outcome.reason);
    stop.abort(reason);
    original.cancel(reason);
  }
}
