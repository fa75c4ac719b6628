/* Runs one request in a child process. Both kinds of children follow the protocol of engine/messages.ts. */
import { unlessAborted } from "@ringtide/common";
import { SqlError, SqlState } from "../base/errors.ts";
import type { ResultPart } from "../base/executor.ts";
import type { EngineCall, EngineOutcome, EngineReply, Failure } from "../engine/messages.ts";
import type { Child } from "../processes/child.ts";
import type { Pool } from "../processes/pool.ts";
import type { StatementTables } from "./statement-tables.ts";

type Message = EngineCall | EngineOutcome;
export type Results = AsyncGenerator<ResultPart, Exclude<EngineOutcome, Failure>>;

/** How long a process may take to end a canceled statement before it is killed. */
const CANCEL_GRACE_MS = 1000;
const CANCEL: Failure = { kind: "error", state: SqlState.queryCanceled, message: "canceled", details: {} };
const STALLED =
  "the statement was canceled: its result was not being read, and others needed its engine (--max-engines)";

/** Returns the process to its pool at the end. The signal does so even if nobody is reading the results. */
export async function* runRequest(
  pool: Pool,
  child: Child,
  request: unknown,
  signal: AbortSignal,
  tables?: StatementTables,
): Results {
  let unanswered = child.exchange<Message>(request);
  let hasEnded = false;
  let resume: (() => void) | undefined;
  const end = (): void => {
    if (hasEnded) return;
    hasEnded = true;
    resume?.();
    tables?.close();
    void cancelUnlessDone(child, unanswered).then(() => pool.release(child));
  };
  signal.addEventListener("abort", end);
  try {
    for (;;) {
      const message = await unlessAborted(unanswered, signal);
      for (const text of tables?.notices.splice(0) ?? []) yield { kind: "notice", text };
      if (message.kind === "error") throw new SqlError(message.state, message.message, message.details);
      if (isOutcome(message)) return message;
      const needsTables = message.kind !== "part" && tables !== undefined;
      const value = needsTables ? await unlessAborted(tables.answer(message), signal) : undefined;
      signal.throwIfAborted();
      // Replying first lets the process compute the next part while the client reads this one.
      unanswered = child.exchange({ kind: "reply", value } satisfies EngineReply);
      if (message.kind !== "part") continue;
      resume = pool.pause(end);
      yield message.part;
      resume();
      if (hasEnded) throw signal.reason ?? new SqlError(SqlState.queryCanceled, STALLED);
    }
  } finally {
    signal.removeEventListener("abort", end);
    end();
  }
}

async function cancelUnlessDone(child: Child, unanswered: Promise<Message>): Promise<void> {
  const timer = setTimeout(() => child.kill(), CANCEL_GRACE_MS);
  try {
    let message = await unanswered;
    while (!isOutcome(message)) message = await child.exchange(CANCEL);
    // After an internal error, the state of the process is unreliable.
    if (message.kind === "error" && message.state === SqlState.internalError) child.kill();
  } catch {
    // The process has ended, and the pool replaces it.
  } finally {
    clearTimeout(timer);
  }
}

function isOutcome(message: Message): message is EngineOutcome {
  return ["described", "done", "catalog", "error"].includes(message.kind);
}
