import { type Clock, Deadline, groupName, msText, type NodeId, RingtideError } from "@ringtide/common";
import type { RaftGroup } from "./raft-group.ts";

/**
 * Waits until this replica has applied an index. CONSISTENCY_UNAVAILABLE when that takes longer than `timeoutMs`.
 * Rejects with the signal's reason when it aborts before.
 */
export async function appliedWithin(
  raft: RaftGroup,
  clock: Clock,
  index: number,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  const late = new AbortController();
  const timer = clock.setTimer(timeoutMs, () => {
    const { applied } = raft.status();
    const reason = `${groupName(raft.group)}: ${applied} of ${index} entries applied within ${msText(timeoutMs)}`;
    late.abort(new RingtideError("CONSISTENCY_UNAVAILABLE", reason));
  });
  try {
    await raft.whenApplied(index, AbortSignal.any([signal, late.signal]));
  } finally {
    timer.cancel();
  }
}

/**
 * At the leader: resolves once a majority has confirmed its leadership after the call, and this replica has applied
 * everything that was acknowledged before the call.
 */
export async function confirmHere(
  raft: RaftGroup,
  clock: Clock,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  const deadline = new Deadline(clock, timeoutMs);
  const index = await raft.readIndex(timeoutMs);
  signal.throwIfAborted();
  await appliedWithin(raft, clock, index, deadline.leftMs, signal);
}

/**
 * At the leader: the members of the group, once a majority has confirmed its leadership after the call.
 * CONFIG_CHANGE_PENDING while they change.
 */
export async function committedMembers(raft: RaftGroup, timeoutMs: number): Promise<readonly NodeId[]> {
  await raft.readIndex(timeoutMs);
  const { configuration, configurationIndex, commit, role, leader } = raft.status();
  const name = groupName(raft.group);
  if (role !== "leader")
    throw new RingtideError("NOT_LEADER", `${name} has another leader now`, { details: { leader } });
  const { voters, votersOutgoing, learners } = configuration;
  if (votersOutgoing.length > 0 || configurationIndex > commit)
    throw new RingtideError("CONFIG_CHANGE_PENDING", `the members of ${name} are being changed`);
  return [...voters, ...learners];
}
