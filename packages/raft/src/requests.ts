import { assert, type NodeId, RingtideError } from "@ringtide/common";
import { totalBytes } from "./log.ts";
import { encodeConfiguration, hasQuorum, isConfiguration, isJoint, membersOf } from "./members.ts";
import { wakeUp } from "./quiescence.ts";
import { becomeFollower, confirmRounds, LogEntry, newProgress } from "./roles.ts";
import { advanceCommit, type Leading, type Progress, type RaftState } from "./state.ts";
import { type Configuration, type Entry, EntryKind, type ProposalDraft } from "./types.ts";

/** The maximum number of pending reads. This is ample: the host uses one context per event loop iteration. */
const READS_MAX = 4096;

/**
 * Returns the time, on the host's monotonic clock, before which no other leader can be elected: a quorum answered a
 * heartbeat round, and no peer was asked to campaign (thesis section 6.4.1). Returns −∞ without a lease.
 */
export function leaseUntilMs({ leading, options }: RaftState): number {
  if (leading === undefined || leading.transfer !== undefined || leading.rounds.leaseForfeited)
    return Number.NEGATIVE_INFINITY;
  return leading.rounds.leaseFromMs + options.leaseMs;
}

/**
 * Requests the index that a read must see. It is available immediately under a lease or without other voters, and
 * otherwise once a quorum has answered a heartbeat round (thesis section 6.4).
 */
export function readIndex(state: RaftState, context: number): void {
  const leading = leadingOrThrow(state);
  const { group, self } = state.options;
  if (state.commit < leading.emptyIndex)
    throw new RingtideError("NO_LEADER", `node ${self} has just become leader of group ${group}, and is not ready yet`);
  // If the group is quiescent, the round that wakes it also confirms the read.
  const round = leading.rounds.last + 1;
  wakeUp(state, true);
  leading.idleTicks = 0;
  const index = state.commit;
  if (state.nowMs < leaseUntilMs(state) || hasQuorum(state.configurations.current, (id) => id === self)) {
    state.outbox.readStates.push({ context, index });
    return;
  }
  if (leading.reads.length >= READS_MAX)
    throw new RingtideError("OVERLOADED", `group ${group}: ${READS_MAX} reads are waiting to be confirmed`);
  leading.reads.push({ context, index, round });
  leading.readRoundDue = round > leading.rounds.last;
}

function leadingOrThrow(state: RaftState): Leading {
  if (state.leading !== undefined) return state.leading;
  const known = state.leader === 0 ? "the leader is not known" : `node ${state.leader} leads`;
  throw new RingtideError(
    "NOT_LEADER",
    `node ${state.options.self} does not lead group ${state.options.group}; ${known}`,
    {
      details: { leader: state.leader },
    },
  );
}

/** A leader accepts no new entries during a transfer, because the target would have to catch up with them too. */
function refuseDuringTransfer(state: RaftState, leading: Leading): void {
  if (leading.transfer === undefined) return;
  const { to } = leading.transfer;
  throw new RingtideError("NOT_LEADER", `group ${state.options.group} is being handed over to node ${to}`, {
    details: { leader: to },
  });
}

/** Appends a leader's own entries. They are sent with the next Ready. */
function appendOwn(state: RaftState, leading: Leading, drafts: readonly ProposalDraft[]): readonly Entry[] {
  const firstIndex = state.log.lastIndex + 1;
  const { term } = state;
  const entries = drafts.map(({ kind, session, sequence, payload }, at) => {
    return new LogEntry({ index: firstIndex + at, term, kind, session, sequence, payload });
  });
  state.unappliedBytes += state.log.append(entries, 0);
  leading.pumpDue = true;
  leading.idleTicks = 0;
  return entries;
}

/** Appends all drafts or none. */
export function propose(
  state: RaftState,
  drafts: readonly ProposalDraft[],
): { readonly firstIndex: number; readonly term: number } {
  const leading = leadingOrThrow(state);
  const { group, maxUncommittedBytes } = state.options;
  refuseDuringTransfer(state, leading);
  if (drafts.some((draft) => draft.kind === EntryKind.CONFIG_CHANGE))
    throw new RingtideError("UNSUPPORTED", `group ${group}: members are changed with changeConfiguration only`);
  const bytes = totalBytes(drafts);
  // An entry of any size is accepted when nothing is unapplied, or an oversized entry would never be.
  if (state.unappliedBytes > 0 && state.unappliedBytes + bytes > maxUncommittedBytes)
    throw new RingtideError(
      "OVERLOADED",
      `group ${group}: ${state.unappliedBytes} bytes wait to be committed and applied, ${bytes} more exceed ${maxUncommittedBytes}`,
    );
  const firstIndex = state.log.lastIndex + 1;
  wakeUp(state);
  appendOwn(state, leading, drafts);
  return { firstIndex, term: state.term };
}

/** Brings `to` up to date and tells it to campaign. Aborts after electionTicksMax. Idempotent for the same target. */
export function transferLeadership(state: RaftState, to: NodeId): void {
  const leading = leadingOrThrow(state);
  if (!state.configurations.current.voters.includes(to))
    throw new RingtideError("NOT_A_VOTER", `node ${to} cannot lead group ${state.options.group}: it is not a voter`);
  if (to === state.options.self || leading.transfer?.to === to) return;
  wakeUp(state);
  leading.idleTicks = 0;
  leading.transfer = { to, elapsed: 0, sent: false };
  leading.pumpDue = true;
}

/** Gives up leadership. To let others win, it does not campaign for the longest election timeout. */
export function stepDown(state: RaftState): void {
  wakeUp(state);
  state.campaignBlockedTicks = state.options.electionTicksMax;
  if (state.role !== "follower") becomeFollower(state, state.term, 0);
}

function sameMembers(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.length === other.length && one.every((id) => other.includes(id));
}

/**
 * Appends the joint configuration (thesis section 4.3). The final configuration follows when the joint one is
 * committed. If the voters stay the same, no joint configuration is needed: the final one is appended at once.
 */
export function changeConfiguration(
  state: RaftState,
  target: Pick<Configuration, "voters" | "learners">,
): { readonly index: number; readonly term: number } {
  const leading = leadingOrThrow(state);
  const { current, index } = state.configurations;
  const { voters, learners } = target;
  const final: Configuration = { voters, votersOutgoing: [], learners };
  assert(voters.length > 0 && isConfiguration(final), `not a configuration: ${JSON.stringify(final)}`);
  refuseDuringTransfer(state, leading);
  if (isJoint(current) || index > state.commit || state.commit < leading.emptyIndex)
    throw new RingtideError(
      "CONFIG_CHANGE_PENDING",
      `group ${state.options.group}: the membership change at index ${index}, or the leader's first entry, is not committed yet`,
    );
  wakeUp(state);
  const votersStay = sameMembers(voters, current.voters);
  appendConfiguration(state, leading, votersStay ? final : { ...final, votersOutgoing: current.voters });
  return { index: state.log.lastIndex, term: state.term };
}

/** The configuration takes effect immediately: replication starts for new members and stops for removed ones. */
function appendConfiguration(state: RaftState, leading: Leading, configuration: Configuration): void {
  const payload = encodeConfiguration(configuration);
  const draft = { kind: EntryKind.CONFIG_CHANGE, session: 0, sequence: 0, payload };
  state.configurations.note(appendOwn(state, leading, [draft]), 0, state.commit);
  const members = membersOf(configuration);
  for (const id of leading.peers.keys()) if (!members.includes(id)) leading.peers.delete(id);
  for (const id of members) {
    if (id === state.options.self) continue;
    const peer = leading.peers.get(id) ?? addPeer(state, leading, id);
    peer.learner = configuration.learners.includes(id);
  }
  confirmRounds(state, leading);
}

/** The new peer counts as active in the current check-quorum window, because it may see only a small part of it. */
function addPeer(state: RaftState, leading: Leading, id: NodeId): Progress {
  const peer = newProgress(state, id, state.log.lastIndex);
  peer.answered = true;
  leading.peers.set(id, peer);
  return peer;
}

/** Called after anything that may let a leader commit more. Also advances a membership change. */
export function moveCommit(state: RaftState, leading: Leading): void {
  if (advanceCommit(state, leading)) settleChange(state, leading);
}

/**
 * Advances a membership change once its latest configuration is committed. After a joint configuration, appends the
 * final one. After the final one, a leader that is no longer a voter resigns (thesis section 4.2.2).
 */
export function settleChange(state: RaftState, leading: Leading): void {
  const { current, index } = state.configurations;
  if (index > state.commit) return;
  if (!isJoint(current)) {
    if (!current.voters.includes(state.options.self)) resign(state, leading);
  } else if (leading.transfer === undefined) {
    // During a transfer this would put the target behind. The next leader finishes the change.
    appendConfiguration(state, leading, { ...current, votersOutgoing: [] });
    advanceCommit(state, leading);
  }
}

/** Ends this leadership. A voter with the entire log is told to campaign, which saves an election timeout. */
function resign(state: RaftState, leading: Leading): void {
  const { group, self } = state.options;
  const { voters } = state.configurations.current;
  const to = voters.find((id) => leading.peers.get(id)?.match === state.log.lastIndex);
  if (to !== undefined) state.outbox.messages.push({ type: "timeoutNow", group, from: self, to, term: state.term });
  becomeFollower(state, state.term, 0);
}
