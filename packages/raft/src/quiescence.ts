import { isJoint } from "./members.ts";
import { beginRound, restartElectionClock } from "./roles.ts";
import { allMatchOf, type Leading, type RaftState } from "./state.ts";
import type { Heartbeat, Message } from "./types.ts";

/**
 * Ends quiescence and restarts the election clock. A leader also sends heartbeats immediately and begins a new
 * check-quorum window. For a read, which needs only the voters, learners are woken by their next regular heartbeat.
 */
export function wakeUp(state: RaftState, isForRead = false): void {
  if (!state.quiet) return;
  state.quiet = false;
  restartElectionClock(state);
  // A replica that stepped down waits some ticks before it campaigns, but a quiescent group does not tick.
  // Another replica has taken over, so end the wait.
  state.campaignBlockedTicks = 0;
  const { leading } = state;
  if (leading === undefined) return;
  leading.idleTicks = 0;
  leading.windowElapsed = 0;
  for (const peer of leading.peers.values()) {
    peer.startWindow(state.log.lastIndex);
    if (!isForRead) peer.sentRoundTick = Number.NEGATIVE_INFINITY;
  }
  beginRound(state, leading);
}

/** True when the whole log is committed, durable and applied. */
function isSettled(state: RaftState): boolean {
  const { commit, applied, durable, log, mayVote } = state;
  const last = log.lastIndex;
  return mayVote && commit === last && applied === last && durable.index === last;
}

/** True if nothing is in progress, and every peer has the entire log and answered its last heartbeat. */
function mayQuiesce(state: RaftState, leading: Leading): boolean {
  const { quiesceAfterTicks } = state.options;
  if (quiesceAfterTicks === 0 || leading.idleTicks < quiesceAfterTicks) return false;
  if (!isSettled(state) || leading.transfer !== undefined || leading.reads.length > 0) return false;
  if (isJoint(state.configurations.current) || allMatchOf(state, leading) < state.log.lastIndex) return false;
  for (const peer of leading.peers.values())
    if (peer.state !== "replicate" || peer.answeredRound < peer.sentRound) return false;
  return true;
}

/** Called when a heartbeat is due. If the group is idle, sends the last heartbeat, quiesces and returns true. */
export function goQuiet(state: RaftState, leading: Leading): boolean {
  if (!mayQuiesce(state, leading)) return false;
  beginRound(state, leading, true);
  state.quiet = true;
  return true;
}

/**
 * Handles a heartbeat from the current leader, and returns whether this replica is now quiescent. `isNew` is false for
 * a duplicate heartbeat, or one that a later heartbeat overtook.
 */
export function followIntoQuiet(state: RaftState, message: Heartbeat, isNew: boolean): boolean {
  const settled = isSettled(state) && message.commit === state.log.lastIndex;
  if (message.quiesce && settled && (isNew || state.quiet)) state.quiet = true;
  else wakeUp(state);
  return state.quiet;
}

/**
 * True if a message ends quiescence. Late responses do not wake a quiescent leader, and the heartbeat that announces
 * quiescence wakes no one. A follower that could not quiesce answers that heartbeat, which wakes the leader.
 */
export function wakes(state: RaftState, message: Message): boolean {
  if (message.term !== state.term) return true;
  const { leading } = state;
  const peer = leading?.peers.get(message.from);
  switch (message.type) {
    case "heartbeat":
      return !message.quiesce || message.from !== state.leader;
    case "heartbeatResponse":
      return leading !== undefined && message.readContext === leading.rounds.last;
    case "appendResponse":
      return message.reject || peer === undefined || message.index !== peer.match;
    default:
      return true;
  }
}
