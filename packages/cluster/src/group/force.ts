import type { GroupNumber, NodeId } from "@ringtide/common";
import { EntryKind, encodeConfiguration } from "@ringtide/raft";
import type { RaftLog } from "@ringtide/raftlog";

/** The sequence number of a forced configuration. Others have 0, and releases before 0.7.0 ignore it. */
export const FORCED_SEQUENCE = 1;

/**
 * Makes this node the only voter of a group, by appending a configuration entry in a new term to its own log. The node
 * then elects itself, and its log becomes the group's. Use this only if the group has permanently lost its majority,
 * because entries that only the lost replicas had are lost. The replica must not be running. `termBefore` is the
 * highest term of any replica.
 */
export async function makeOnlyVoter(log: RaftLog, group: GroupNumber, self: NodeId, termBefore: number): Promise<void> {
  const { lastIndex = 0, hardState } = log.group(group) ?? {};
  const term = Math.max(termBefore, hardState?.term ?? 0, log.term(group, lastIndex) ?? 0) + 1;
  const payload = encodeConfiguration({ voters: [self], votersOutgoing: [], learners: [] });
  const kind = EntryKind.CONFIG_CHANGE;
  const entry = { index: lastIndex + 1, term, kind, session: 0, sequence: FORCED_SEQUENCE, payload };
  await log.append(group, { hardState: { term, vote: self }, entries: [entry] });
  await log.trust(group);
}
