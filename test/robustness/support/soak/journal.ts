import { appendFileSync } from "node:fs";
import { isRingtideError } from "@ringtide/client";
import { pause } from "../load.ts";

const COUNTED_UNDER_LOAD = [
  "line protocol rows",
  "MQTT rows",
  "tablet rows",
  "late or overwritten rows",
  "permanent deletions",
  "deletions by tag",
  "deletions undone",
  "dashboard saves",
  "dashboard panels",
  "live values",
  "advances of sync",
  "advances of export",
  "backups under load",
  "comparisons under load",
  "comparisons of sums under load",
  "nodes killed",
  "nodes paused",
  "nodes silenced",
  "nodes cut off",
  "nodes added",
  "nodes removed",
  "power cuts",
  "floods",
  "writes of a flood",
  "rejected writes of a flood",
  "writes beside a flood",
  "queries beside a flood",
  "late backlogs",
  "subscribed changes of rows",
  "subscribed deletions",
  "logins with a token",
  "tokens dropped",
  "rotations of the secret",
  "changes of the default policy",
  "rows in the default policy",
  "restarts of the SyncTool",
  "restarts of the sync target",
  "flushes",
  "compactions",
  "compactions of expired points",
  "log truncations",
  "snapshots installed",
  "replicas split",
] as const;
/** A run fails unless each of these has succeeded at least once. */
const ACTIVITIES = [...COUNTED_UNDER_LOAD, "alert episodes", "continuous query points", "expired points"] as const;
export type Activity = (typeof ACTIVITIES)[number];

/** The limit of every wait. It only ends a hang, so it allows for a very busy machine. */
export const WAIT_LIMIT_MS = 5 * 60_000;
/** A status request involves every node, so faster polling would be a load of its own. */
const RETRY_MS = 2500;
const MAX_EXAMPLES = 5;

/** A failure that a fault explains, or a state that has not been reached yet. */
export class TransientError extends Error {}

const TRANSIENT_CODE = /^(?:NET_\w+|CONSISTENCY_UNAVAILABLE|QUERY_TIMEOUT|UNDO_INCOMPLETE)$/;

function isTransient(error: unknown): boolean {
  if (!isRingtideError(error)) return error instanceof TransientError;
  return error.spec.retryable || !error.spec.outcomeKnown || TRANSIENT_CODE.test(error.code);
}

function textOf(error: unknown): string {
  return isRingtideError(error) ? `${error.code}: ${error.message}` : String(error);
}

/** Records what a run has done and found. A problem does not end the run. */
export class Journal {
  readonly counts = Object.fromEntries(ACTIVITIES.map((name) => [name, 0])) as Record<Activity, number>;
  readonly #problems = new Map<string, { readonly first: string; count: number }>();
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  /** The first problem of each subject. The file has all of them. */
  get problems(): string[] {
    return Array.from(this.#problems, ([subject, { first, count }]) => `${subject} (${count}x): ${first}`);
  }

  count(activity: Activity, amount = 1): void {
    this.counts[activity] += amount;
  }

  /** Writes only to the file, with times that match those in the nodes' logs. */
  trace(text: string): void {
    appendFileSync(this.#file, `${new Date().toISOString()} ${text}\n`);
  }

  print(text: string): void {
    this.trace(text);
    console.log(`${new Date().toISOString().slice(11, 19)} ${text}`);
  }

  problem(subject: string, text: string): void {
    const problem = this.#problems.get(subject) ?? { first: text, count: 0 };
    this.#problems.set(subject, problem);
    const line = `PROBLEM: ${subject}: ${text}`;
    if (++problem.count <= MAX_EXAMPLES) this.print(line);
    else this.trace(line);
  }

  /** A short run may need more time for some activity, such as the first compaction of expired points. */
  waitForActivities(): Promise<void> {
    return this.retry("every activity occurs", () => {
      const missing = COUNTED_UNDER_LOAD.filter((activity) => this.counts[activity] === 0);
      if (missing.length > 0) throw new TransientError(missing.join(", "));
    });
  }

  requireAllActivities(): void {
    for (const activity of ACTIVITIES) if (this.counts[activity] === 0) this.problem(activity, "there were none");
  }

  /** Records a failure of `action` as a problem. */
  async check(subject: string, action: () => Promise<void> | void): Promise<void> {
    try {
      await action();
    } catch (error) {
      this.problem(subject, textOf(error));
    }
  }

  /** Repeats `attempt` after transient errors. */
  async retry<T>(what: string, attempt: (isRepeated: boolean) => Promise<T> | T): Promise<T> {
    const untilMs = performance.now() + WAIT_LIMIT_MS;
    for (let isRepeated = false; ; isRepeated = true) {
      try {
        return await attempt(isRepeated);
      } catch (error) {
        this.trace(`${what}: ${textOf(error)}`);
        if (!isTransient(error)) throw error;
        if (performance.now() > untilMs) throw new Error(`${what}: not within ${WAIT_LIMIT_MS} ms: ${textOf(error)}`);
      }
      await pause(RETRY_MS);
    }
  }
}
