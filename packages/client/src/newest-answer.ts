import { type Deadline, hasCode, RingtideError } from "@ringtide/common";
import type { Fallback } from "@ringtide/proto";
import type { NodeLink } from "./node-link.ts";
import type { NodePool } from "./nodes.ts";
import type { Result } from "./result.ts";

/*
 * A partitioned node falls back to its own replicas, while the client may still reach nodes that have a leader, or at
 * least the session's writes. So the client accepts a fallback result only after it has queried other nodes.
 */

/** One node's response to a statement. */
export interface Answer {
  readonly link: NodeLink;
  /** An error here reports that something does not exist, but a newer replica may have it. */
  readonly outcome: Result | RingtideError;
  /** Null if the node does not report fallbacks. */
  readonly fallback: Fallback | null;
  /** Closes a result that will not be read. */
  readonly discard: () => Promise<void>;
}

interface Search {
  readonly pool: NodePool;
  /** Runs the statement at that node. */
  readonly ask: (link: NodeLink) => Promise<Answer>;
  /** The statement's deadline, if it has a timeout of its own. */
  readonly deadline: Deadline | undefined;
  readonly signal: AbortSignal | undefined;
}

/** While a group has no majority, all nodes fall back. A large cluster must not run each query on all of them. */
const MAX_OTHER_NODES = 4;
const PING_MS = 1000;

/** Wraps an error that followed a fallback as an `Answer`, and rethrows any other error. */
export function answerOfError(link: NodeLink, error: unknown): Answer {
  if (!(error instanceof RingtideError)) throw error;
  const { fallbackGroups: groups, fallbackApplied: applied } = error.details;
  if (typeof groups !== "number" || typeof applied !== "number") throw error;
  return { link, outcome: error, fallback: { groups, applied }, discard: async () => {} };
}

export function hasFallenBack({ fallback }: Answer): boolean {
  return fallback !== null && fallback.groups > 0;
}

/** Returns the first response that did not fall back, or else the newest. Later statements go to its node. */
export async function newestAnswer(first: Answer, { pool, ask, deadline, signal }: Search): Promise<Answer> {
  const pingMs = Math.ceil(Math.min(PING_MS, (deadline?.leftMs ?? Number.POSITIVE_INFINITY) / 4));
  const others = pool.after(first.link).map((link) => ({ link, ping: link.ping({ timeoutMs: Math.max(1, pingMs) }) }));
  let newest = first;
  let asked = 0;
  for (const { link, ping } of others) {
    if (!hasFallenBack(newest) || asked === MAX_OTHER_NODES || deadline?.isOver === true) break;
    if ((await ping) === "silent") continue;
    asked++;
    try {
      const other = await askAt(link, ask);
      const [kept, dropped] = isNewer(other, newest) ? [other, newest] : [newest, other];
      newest = kept;
      await dropped.discard();
    } catch (error) {
      // Unless the caller aborted, keep the current response, which is marked as possibly stale.
      if (signal?.aborted === true) throw error;
    }
  }
  pool.makeHome(newest.link);
  return newest;
}

/** Runs the statement at a node, and reopens the session if the node lost it in a restart. */
async function askAt(link: NodeLink, ask: Search["ask"]): Promise<Answer> {
  try {
    await link.open();
    return await ask(link);
  } catch (error) {
    if (!hasCode(error, "SESSION_UNKNOWN")) throw error;
    link.forgetSession();
    await link.open();
    return await ask(link);
  }
}

function isNewer({ fallback: one }: Answer, { fallback: other }: Answer): boolean {
  if (one === null || other === null) return false;
  return one.groups === other.groups ? one.applied > other.applied : one.groups < other.groups;
}
