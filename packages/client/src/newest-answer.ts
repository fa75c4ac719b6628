import { type Deadline, hasCode, RingtideError } from "@ringtide/common";
import type { Fallback } from "@ringtide/proto";
import type { NodeLink, NodePool } from "./nodes.ts";
import type { Result } from "./result.ts";

/*
 * A node that is cut off from the others falls back to its own replicas, while the client may still reach nodes that have a
 * leader, or at least the session's writes. So the client takes a fallback only after it has asked other nodes.
 */

/** What one node has answered to a statement. */
export interface Answer {
  readonly link: NodeLink;
  /** An error says that something does not exist, which a newer replica may know better. */
  readonly outcome: Result | RingtideError;
  /** Null: the node does not tell. */
  readonly fallback: Fallback | null;
  /** Ends an answer that nobody will read. */
  readonly discard: () => Promise<void>;
}

interface Search {
  readonly pool: NodePool;
  /** Runs the statement at that node. */
  readonly ask: (link: NodeLink) => Promise<Answer>;
  /** Undefined: the statement has no time limit of its own. */
  readonly deadline: Deadline | undefined;
  readonly signal: AbortSignal | undefined;
}

/** While a group has lost its majority all nodes fall back, and a large cluster must not run each query on all of them. */
const MAX_OTHER_NODES = 4;
const PING_MS = 1000;

/** Turns an error after a fallback into an answer, and throws every other one. */
export function answerOfError(link: NodeLink, error: unknown): Answer {
  if (!(error instanceof RingtideError)) throw error;
  const { fallbackGroups: groups, fallbackApplied: applied } = error.details;
  if (typeof groups !== "number" || typeof applied !== "number") throw error;
  return { link, outcome: error, fallback: { groups, applied }, discard: async () => {} };
}

export function hasFallenBack({ fallback }: Answer): boolean {
  return fallback !== null && fallback.groups > 0;
}

/** The first answer of another node that did not fall back, or else the newest one. Its node gets the next statements. */
export async function newestAnswer(first: Answer, { pool, ask, deadline, signal }: Search): Promise<Answer> {
  const pingMs = Math.ceil(Math.min(PING_MS, (deadline?.leftMs ?? Number.POSITIVE_INFINITY) / 4));
  const others = pool.after(first.link).map((link) => ({ link, ping: link.ping(Math.max(1, pingMs)) }));
  let newest = first;
  let asked = 0;
  for (const { link, ping } of others) {
    if (!hasFallenBack(newest) || asked === MAX_OTHER_NODES || deadline?.isOver === true) break;
    if ((await ping) !== "answers") continue;
    asked++;
    try {
      const other = await askAt(link, ask);
      const [kept, dropped] = isNewer(other, newest) ? [other, newest] : [newest, other];
      newest = kept;
      await dropped.discard();
    } catch (error) {
      // Otherwise the answer at hand stands, and says that it may be behind.
      if (signal?.aborted === true) throw error;
    }
  }
  pool.makeHome(newest.link);
  return newest;
}

/** A node that was restarted has forgotten the session. */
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
