import { type Clock, yieldTurn } from "@ringtide/common";
import type { RaftGroup } from "../group/raft-group.ts";
import { confirmHere } from "../group/read-barrier.ts";

interface Confirmation {
  readonly raft: RaftGroup;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * Reads on the leader, and resolves once a majority has confirmed its leadership after the call.
 *
 * The confirmation takes longer than most reads, so the read starts concurrently. If the replica is the leader, it has
 * by then applied everything that was acknowledged before the call. If it is not, the read's output is discarded.
 */
export async function readConfirmed(
  { raft, clock, timeoutMs, signal }: Confirmation,
  read: (signal: AbortSignal) => AsyncGenerator<Uint8Array>,
): Promise<AsyncGenerator<Uint8Array>> {
  const confirmed = confirmHere(raft, clock, timeoutMs, signal);
  confirmed.catch(() => undefined); // awaited below
  // The confirmation request is written at the end of this event loop iteration, and sent in the next one.
  await yieldTurn(clock);
  const { leaderReady, applied, commit } = raft.status();
  if (!leaderReady || applied < commit) {
    await confirmed;
    return read(signal);
  }
  const refused = new AbortController();
  const messages = read(AbortSignal.any([signal, refused.signal]));
  const first = Array.from({ length: FIRST_MESSAGES }, () => messages.next());
  for (const message of first) message.catch(() => undefined); // the consumer gets the error
  try {
    await confirmed;
  } catch (error) {
    refused.abort(error); // the read may still be far from its first messages
    messages.return(undefined).catch(() => undefined);
    throw error;
  }
  return withTaken(first, messages);
}

/** The number of messages to prefetch: the series names and the first rows. */
const FIRST_MESSAGES = 2;

/** Yields the prefetched messages, and then the rest. */
export async function withTaken(
  taken: readonly Promise<IteratorResult<Uint8Array>>[],
  messages: AsyncGenerator<Uint8Array>,
): Promise<AsyncGenerator<Uint8Array>> {
  const all = inOrder(taken, messages);
  await all.next(); // from here on, `return` ends the read, even if no message is ever taken
  return all;
}

/** Starts with an empty message, which `withTaken` discards. */
async function* inOrder(
  taken: readonly Promise<IteratorResult<Uint8Array>>[],
  messages: AsyncGenerator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  try {
    yield new Uint8Array(0);
    for (const message of taken) {
      const { done, value } = await message;
      if (done === true) return;
      yield value;
    }
    yield* messages;
  } finally {
    await messages.return(undefined);
  }
}
