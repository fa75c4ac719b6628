import { setTimeout } from "node:timers/promises";
import type { Session } from "@ringtide/client";
import { printable } from "@ringtide/common";

const INTERVAL_MS = 5000;

/** Prints the progress of UNDO DELETION, which the session's node lists, until the returned function is called. */
export function showUndoProgress(session: Session, say: (text: string) => void): () => void {
  const abort = new AbortController();
  const { signal } = abort;
  const poll = async (): Promise<void> => {
    await setTimeout(INTERVAL_MS, undefined, { signal });
    const rows = await (await session.execute("SHOW DELETIONS", { signal })).toArray();
    // The deletions of one statement have the same progress.
    const lines = new Set(rows.flatMap(({ values }) => (values.at(-2) === "restoring" ? String(values.at(-1)) : [])));
    if (!signal.aborted) for (const line of lines) say(`restoring: ${printable(line)}\n`);
  };
  const follow = async (): Promise<void> => {
    // The UNDO statement itself reports any failure that matters.
    while (!signal.aborted) await poll().catch(() => undefined);
  };
  void follow();
  return () => abort.abort();
}
