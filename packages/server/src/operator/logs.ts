import type { RunningCluster } from "@ringtide/cluster";
import type { LogsReport } from "@ringtide/proto";

/** Implements `nodetool logview`: the state of the Raft logs of this node's replicas. */
export function logsReport(cluster: RunningCluster): LogsReport {
  const { node, logBytes = 0, replicas } = cluster.localStatus();
  const groups = replicas.flatMap((replica) => {
    const raft = cluster.replica(replica.group)?.raft.status();
    if (raft === undefined) return [];
    const { group: _group, name, role, leader, term, lastIndex, durableIndex, commitIndex, appliedIndex } = replica;
    const { vote, firstIndex, memoryFirstIndex, memoryBytes, configuration, quiet, peers } = raft;
    return {
      group: name,
      role,
      leader,
      term,
      vote,
      firstIndex,
      lastIndex,
      durableIndex,
      commitIndex,
      appliedIndex,
      checkpointIndex: replica.checkpointIndex,
      memoryFirstIndex,
      memoryBytes,
      voters: configuration.voters,
      learners: configuration.learners,
      isQuiet: quiet,
      followers: peers.map(({ id, match, state }) => ({ node: id, matchIndex: match, state })),
    };
  });
  return { node, logBytes, groups };
}
