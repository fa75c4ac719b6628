import { type Operation, requireUniqueWrites } from "../operation.ts";
import { type Decision, decide } from "./decide.ts";
import { explain } from "./explain.ts";
import { smallestBadPrefix } from "./prefix.ts";

/** A step takes a few µs, and the search remembers each step. */
const DEFAULT_MAX_STEPS = 2_000_000;

interface CheckOptions {
  /** Limit for the steps of the search on one key. Beyond it the verdict is "undecided". */
  readonly maxSteps?: number;
}

export type CheckResult =
  | { readonly ok: true; readonly keys: number; readonly operations: number }
  | {
      readonly ok: false;
      /** "undecided" means that the search reached its limit of steps. It does not count as a pass. */
      readonly verdict: "violated" | "undecided";
      readonly key: string;
      /** A human-readable explanation, in several lines. */
      readonly reason: string;
      /** The operations on the key. For a violation, the smallest violating prefix (see prefix.ts). */
      readonly operations: readonly Operation[];
    };

/**
 * Checks whether the history is linearizable. Each key is a register, and each operation must take effect at one moment
 * between its call and its return.
 *
 * Keys are checked separately: a history is linearizable if and only if the history of each object is (Herlihy and
 * Wing's locality). Throws FRAME_MALFORMED if a value was written to a key twice.
 */
export function checkLinearizable(operations: readonly Operation[], options: CheckOptions = {}): CheckResult {
  const { maxSteps = DEFAULT_MAX_STEPS } = options;
  requireUniqueWrites(operations, (i) => `operation ${i}`);
  const byKey = new Map<string, Operation[]>();
  for (const operation of operations) {
    const ofKey = byKey.get(operation.key);
    if (ofKey === undefined) byKey.set(operation.key, [operation]);
    else ofKey.push(operation);
  }
  let undecided: CheckResult | undefined;
  for (const [key, history] of byKey) {
    const decision = decide(history, maxSteps);
    if (decision.verdict === "violated") return violation(key, history, decision, maxSteps);
    if (decision.verdict === "undecided") undecided ??= notDecided(key, history, maxSteps);
  }
  return undecided ?? { ok: true, keys: byKey.size, operations: operations.length };
}

function violation(key: string, history: readonly Operation[], decision: Decision, maxSteps: number): CheckResult {
  const prefix = smallestBadPrefix(history, decision, maxSteps);
  const reason = `${key} is not linearizable: ${explain(prefix)}`;
  return { ok: false, verdict: "violated", key, reason, operations: prefix.operations };
}

function notDecided(key: string, history: readonly Operation[], maxSteps: number): CheckResult {
  const reason = `${key} is undecided: a search of ${maxSteps} steps over ${history.length} operations neither found an order nor ruled one out; allow more steps, or check a shorter history`;
  return { ok: false, verdict: "undecided", key, reason, operations: history };
}
