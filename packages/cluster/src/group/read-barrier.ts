import { type Clock, Deadline, groupName, msText, type NodeId, RingtideError } from "@ringtide/common";
import type { RaftGroup } from "./raft-group.ts";

/**
 * Waits until this replica has applied an index. Rejects with CONSISTENCY_UNAVAILABLE after `timeoutMs`, or with the
 * signal's reason if it aborts first.
 */
export async function appliedWithin(
  raft: RaftGroup,
  clock: Clock,
  index: number,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<void> {
  if (raft.stopped === undefined && raft.status().applied >= index) return;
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
 * On the leader: resolves once a majority has confirmed its leadership after the call, and this replica has applied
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
 * On the leader: returns the group's members once a majority has confirmed its leadership after the call. Throws
 * CONFIG_CHANGE_PENDING during a membership change.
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
