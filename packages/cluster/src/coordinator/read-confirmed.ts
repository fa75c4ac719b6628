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
 * Reads at the leader. Resolves once a majority has confirmed after the call that it leads.
 *
 * The others take longer to answer than most reads take, so the read begins meanwhile. At that moment, a replica that
 * leads has applied everything that was acknowledged before the call. If it turns out that it does not lead, nothing of
 * the read gets out.
 */
export async function readConfirmed(
  { raft, clock, timeoutMs, signal }: Confirmation,
  read: (signal: AbortSignal) => AsyncGenerator<Uint8Array>,
): Promise<AsyncGenerator<Uint8Array>> {
  const confirmed = confirmHere(raft, clock, timeoutMs, signal);
  confirmed.catch(() => undefined); // awaited below
  // The question to the others is written at the end of this turn, and leaves in the next one.
  await yieldTurn(clock);
  const { leaderReady, applied, commit } = raft.status();
  if (!leaderReady || applied < commit) {
    await confirmed;
    return read(signal);
  }
  const refused = new AbortController();
  const messages = read(AbortSignal.any([signal, refused.signal]));
  const first = Array.from({ length: FIRST_MESSAGES }, () => messages.next());
  for (const message of first) message.catch(() => undefined); // whoever takes the message gets the error
  try {
    await confirmed;
  } catch (error) {
    refused.abort(error); // the read may have much left to do for its first messages
    messages.return(undefined).catch(() => undefined);
    throw error;
  }
  return withTaken(first, messages);
}

/** The names of the series, and the first rows. */
const FIRST_MESSAGES = 2;

/** The messages that were taken already, and then all others. */
export async function withTaken(
  taken: readonly Promise<IteratorResult<Uint8Array>>[],
  messages: AsyncGenerator<Uint8Array>,
): Promise<AsyncGenerator<Uint8Array>> {
  const all = inOrder(taken, messages);
  await all.next(); // from here on, `return` ends the read, even if no message is ever taken
  return all;
}

/** Begins with an empty message, which is for nobody. */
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
