/**
 * The situation in which a node passes a failpoint, which determines how a test reaches it:
 * - `formation`: the first start, in an empty directory;
 * - `start`: any later start, from disk;
 * - `load`: while clients write and flush;
 * - `election`: while a group elects a leader;
 * - `balance`: when leadership returns to the preferred leader;
 * - `torn`: a start after a crash in the middle of a write to the log;
 * - `snapshot`: when a lagging replica gets a snapshot, on the sending or the receiving node;
 * - `repair`: during `nodetool repair`, on the node that is repaired or on one that supplies data;
 * - `disk`: the first start with a new data directory;
 * - `move`: while a replica moves to another data directory.
 */
export type Occasion =
  | "formation"
  | "start"
  | "load"
  | "election"
  | "balance"
  | "torn"
  | "snapshot"
  | "repair"
  | "disk"
  | "move";

interface Failpoint {
  /** The component, the call and the moment: `log.segment.sync.before`. */
  readonly name: string;
  readonly occasions: readonly Occasion[];
  /** What a crash at this point leaves behind. */
  readonly meaning: string;
}

type Row = readonly [name: string, occasions: string, meaning: string];

/** The moments are: before; partial (half of the bytes); written (a complete file under a temporary name); after. */
const ROWS: readonly Row[] = [
  ["data.dir.make.before", "formation start", "the data directory may not exist"],
  ["data.dir.make.after", "formation", "an empty data directory, without a key-value store"],
  [
    "identity.replace.before",
    "formation disk move",
    "an identity without its UUID, the cluster record, or a new directory",
  ],
  ["identity.replace.partial", "formation disk move", "half an identity under a temporary name"],
  ["identity.replace.written", "formation disk move", "a complete identity under a temporary name"],
  ["identity.replace.after", "formation disk move", "an identity, and nothing that depends on it"],
  ["secret.replace.before", "formation", "an identity without a secret"],
  ["secret.replace.partial", "formation", "half a secret file under a temporary name"],
  ["secret.replace.written", "formation", "a complete secret file under a temporary name"],
  ["secret.replace.after", "formation", "a secret file that the identity does not record yet"],
  ["notes.replace.before", "formation", "a node that has formed a cluster but has no generation"],
  ["notes.replace.partial", "formation", "half a generations file under a temporary name"],
  ["notes.replace.written", "formation", "a complete generations file under a temporary name"],
  ["notes.replace.after", "formation", "a node whose generation no peer has seen"],
  ["kv.identity.write.before", "formation", "a log, and a key-value store without the node's UUID"],
  ["kv.identity.write.after", "formation", "a log and a store that the identity does not record yet"],
  ["data.dir.sync.before", "formation", "a log directory whose name was not synced"],
  ["data.dir.sync.after", "formation", "an empty log directory"],
  ["log.dir.make.before", "formation", "an identity with its record, and no log directory"],
  ["log.dir.make.after", "formation", "an empty log directory"],
  ["log.hardstate.replace.before", "formation", "a log directory without hard state"],
  ["log.hardstate.replace.partial", "formation", "half a hard state file under a temporary name"],
  ["log.hardstate.replace.written", "formation", "a complete hard state file under a temporary name"],
  ["log.hardstate.replace.after", "formation", "hard state, and no cuts file"],
  ["group.dir.make.before", "formation", "some groups have no directory"],
  ["group.dir.make.after", "formation", "a group's directory, and nothing of the group in the log"],

  ["log.cuts.replace.before", "formation load snapshot", "entries that are truncated in memory only"],
  ["log.cuts.replace.partial", "formation load snapshot", "half a cuts file under a temporary name"],
  ["log.cuts.replace.written", "formation load snapshot", "a complete cuts file under a temporary name"],
  ["log.cuts.replace.after", "formation load snapshot", "segments that the cuts file marks as obsolete"],
  ["log.segment.unlink.before", "load", "all obsolete segments"],
  ["log.segment.unlink.after", "load", "some of the obsolete segments"],
  ["log.segment.create.before", "formation load", "a full segment without a successor"],
  ["log.segment.create.after", "formation load", "an empty segment, its name not synced"],
  ["log.segment.write.before", "start load", "a batch that was never acknowledged"],
  ["log.segment.write.partial", "formation start load", "a torn batch at the end of the log"],
  ["log.segment.write.after", "start load", "a complete batch that was not synced"],
  ["log.segment.sync.before", "formation start load", "a complete unsynced batch, with a hard state write in progress"],
  ["log.segment.sync.after", "start load", "a durable batch that was not acknowledged"],
  ["log.segment.truncate.before", "torn", "a torn batch that was detected but not truncated"],
  ["log.segment.truncate.after", "torn", "a log whose torn batch was truncated, not synced"],
  ["log.dir.sync.before", "formation start load", "a new name in the log directory that was not synced"],
  ["log.dir.sync.after", "formation start load", "a durable new name that nothing relies on yet"],
  ["log.hardstate.write.before", "formation election", "a vote or term that is in the log only, or nowhere"],
  ["log.hardstate.write.partial", "formation election", "one torn slot of the hard state"],
  ["log.hardstate.write.after", "election", "a slot of the hard state that was not synced"],
  ["log.hardstate.sync.before", "election", "an unsynced slot of the hard state, with a log write in progress"],
  ["log.hardstate.sync.after", "formation election", "a durable vote that was not sent"],

  ["file.unlink.before", "load", "a leftover data file from an earlier attempt"],
  ["file.unlink.after", "load repair", "no file: its memtable is being flushed, or its copy has an incoming name"],
  ["file.create.before", "load", "a memtable being flushed, without a file"],
  ["file.create.after", "load", "an empty data file under a temporary name"],
  ["file.write.before", "load", "an incomplete data file under a temporary name"],
  ["file.write.partial", "load", "half a piece of a data file, under a temporary name"],
  ["file.write.after", "load", "a data file that was not synced, under a temporary name"],
  ["file.sync.before", "load", "a complete data file that was not synced, under a temporary name"],
  ["file.sync.after", "load", "a durable data file under a temporary name"],
  ["file.rename.before", "load", "a durable data file under a temporary name"],
  ["file.rename.after", "load", "a data file whose name was not synced, and not in the manifest"],
  [
    "group.dir.sync.before",
    "load snapshot repair",
    "a data file whose name was not synced; a new one is not in the manifest",
  ],
  [
    "group.dir.sync.after",
    "load snapshot repair",
    "a durable data file that is not in the manifest, or is repaired but not in use",
  ],
  ["kv.checkpoint.write.before", "load", "a durable data file that is not in the manifest"],
  ["kv.checkpoint.write.after", "load", "a checkpoint up to which the log was not truncated"],
  ["kv.merge.write.before", "load", "a compacted data file that is not in the manifest"],
  ["kv.merge.write.after", "load", "a compacted data file in the manifest, with its inputs still on disk"],
  ["kv.meta.write.before", "load snapshot", "a meta state that is in the log only"],
  ["kv.meta.write.after", "load snapshot", "a meta checkpoint up to which the log was not truncated"],

  ["send.append.before", "load", "a leader's entries that no follower has"],
  ["send.append.after", "load", "entries in flight from a dead leader, perhaps not on its own disk"],
  ["send.appendResponse.before", "load", "durable entries of a follower that the leader does not know of"],
  ["send.appendResponse.after", "load", "entries that count toward a quorum, on a dead follower"],
  ["send.heartbeat.before", "load", "a leader that falls silent"],
  ["send.heartbeat.after", "load", "a leader that dies right after a heartbeat"],
  ["send.heartbeatResponse.before", "load", "a follower that dies before it answers a heartbeat"],
  ["send.heartbeatResponse.after", "load", "a follower that dies right after it answered a heartbeat"],
  ["send.vote.before", "election", "a candidate with a durable vote for itself that requested no votes"],
  ["send.vote.after", "formation election", "a candidate that is dead when the votes arrive"],
  ["send.voteResponse.before", "election", "a durable vote that the candidate does not get"],
  ["send.voteResponse.after", "formation election", "a vote that counts, from a dead node"],
  ["send.timeoutNow.before", "balance", "a leader that stopped taking writes for a transfer that never happened"],
  ["send.timeoutNow.after", "balance", "a leader that is dead while its chosen successor campaigns"],
  ["send.forward.before", "load", "a client's write that no leader has"],
  ["send.forward.after", "load", "a client's write at its leader, whose forwarding node is dead"],
  ["answer.forward.before", "load", "a committed write that the forwarding node does not know of"],
  ["answer.forward.after", "load", "a leader that is dead right after it answered another node"],
  ["answer.insert.before", "load", "a committed write that the client does not know of"],
  ["answer.insert.after", "load", "an acknowledged write on a dead node"],

  ["snapshots.dir.remove.before", "start", "the snapshots of the previous process"],
  ["snapshots.dir.remove.after", "start", "no snapshots directory"],
  ["snapshots.dir.make.before", "start", "no snapshots directory"],
  ["snapshots.dir.make.after", "start", "an empty snapshots directory"],
  ["repair.dir.remove.before", "start repair", "copies of data files that a repair had fetched"],
  ["repair.dir.remove.after", "start repair", "no repair directory"],
  ["repair.dir.make.before", "start repair", "no repair directory"],
  ["repair.dir.make.after", "start repair", "an empty repair directory"],

  ["send.snapshot.before", "snapshot", "a lagging replica that was not offered a snapshot"],
  ["send.snapshot.after", "snapshot", "a snapshot offered by a dead leader"],
  ["snapshot.dir.remove.before", "snapshot", "a snapshot that was requested but not begun"],
  ["snapshot.dir.remove.after", "snapshot", "a requested snapshot, with the earlier one removed"],
  ["snapshot.dir.make.before", "snapshot", "a snapshot without a directory"],
  ["snapshot.dir.make.after", "snapshot", "an empty snapshot directory"],
  ["snapshots.dir.sync.before", "snapshot", "an empty snapshot directory, its name not synced"],
  ["snapshots.dir.sync.after", "snapshot", "a durable empty snapshot directory"],
  ["snapshot.create.before", "snapshot", "a snapshot without its state file"],
  ["snapshot.create.after", "snapshot", "an empty state file, no data files"],
  ["snapshot.link.before", "snapshot", "a snapshot with a missing data file"],
  ["snapshot.link.after", "snapshot", "a hard link to a data file, and an empty state file"],
  ["snapshot.write.before", "snapshot", "a snapshot with all data files, its state file empty"],
  ["snapshot.write.partial", "snapshot", "half a state file"],
  ["snapshot.write.after", "snapshot", "a complete state file that was not synced"],
  ["snapshot.sync.before", "snapshot", "a complete state file that was not synced"],
  ["snapshot.sync.after", "snapshot", "a durable state file, its name not synced"],
  ["snapshot.dir.sync.before", "snapshot", "a complete snapshot whose names were not synced"],
  ["snapshot.dir.sync.after", "snapshot", "a durable snapshot that its receiver does not know of"],
  ["snapshot.replace.before", "snapshot", "a snapshot of the meta group without its state file"],
  ["snapshot.replace.partial", "snapshot", "half a state file of the meta group under a temporary name"],
  ["snapshot.replace.written", "snapshot", "a complete state file of the meta group under a temporary name"],
  ["snapshot.replace.after", "snapshot", "a snapshot of the meta group that its receiver does not know of"],

  ["incoming.dir.make.before", "snapshot", "an accepted snapshot offer, with nothing on disk yet"],
  ["incoming.dir.make.after", "snapshot", "an empty directory of an incoming snapshot"],
  ["incoming.unlink.before", "snapshot", "manifest and state of an earlier snapshot, which is not sent any more"],
  ["incoming.unlink.after", "snapshot", "data files of an earlier snapshot without its manifest, or its state"],
  ["incoming.replace.before", "snapshot", "an incoming snapshot without its manifest"],
  ["incoming.replace.partial", "snapshot", "half a manifest under a temporary name"],
  ["incoming.replace.written", "snapshot", "a complete manifest under a temporary name"],
  ["incoming.replace.after", "snapshot", "a manifest without files"],
  ["incoming.create.before", "snapshot", "an incoming snapshot with a missing file"],
  ["incoming.create.after", "snapshot", "an empty incoming file"],
  ["incoming.write.before", "snapshot", "an incomplete incoming file"],
  ["incoming.write.partial", "snapshot repair", "an incoming file that ends within a piece"],
  ["incoming.write.after", "snapshot", "an incoming file that was not synced"],
  ["incoming.sync.before", "snapshot", "a complete incoming file that was not synced"],
  ["incoming.sync.after", "snapshot", "a durable incoming file"],
  ["incoming.dir.sync.before", "snapshot", "all incoming files, their names not synced"],
  ["incoming.dir.sync.after", "snapshot", "a complete incoming snapshot, and the replica as it was"],
  ["install.unlink.before", "snapshot repair", "a checked file that is not linked yet"],
  ["install.unlink.after", "snapshot repair", "the same, and nothing under its incoming name"],
  ["install.link.before", "snapshot repair", "a checked file that is not in the group's directory"],
  ["install.link.after", "snapshot repair", "an incoming file beside those of the old manifest, or the damaged one"],
  ["kv.install.write.before", "snapshot repair", "all incoming files in the group's directory, and the old manifest"],
  ["kv.install.write.after", "snapshot repair", "the new manifest, its files under their incoming names"],
  ["install.rename.before", "snapshot repair", "a manifest with some of its files under their incoming names"],
  ["install.rename.after", "snapshot repair", "a file of the manifest with its name, which was not synced"],
  ["incoming.dir.remove.before", "snapshot repair", "an installed snapshot whose incoming files remain"],
  ["incoming.dir.remove.after", "snapshot", "an installed snapshot, with no log entries after it"],

  ["job.replace.before", "repair", "an order, a finding, progress or the end of a job that is in memory only"],
  ["job.replace.partial", "repair", "the job as it was, and half of its next state under a temporary name"],
  ["job.replace.written", "repair", "the job as it was, and its complete next state under a temporary name"],
  ["job.replace.after", "repair", "a state of the job that no other node has seen"],
  ["repair.unlink.before", "repair", "a damaged file without a copy, or a repaired one with a second name"],
  ["repair.unlink.after", "repair", "a damaged or a repaired file, and an empty repair directory"],
  ["repair.create.before", "repair", "a damaged file whose bad blocks were known in memory only"],
  ["repair.create.after", "repair", "a damaged file, and an empty copy"],
  ["repair.write.before", "repair", "a copy without its last blocks"],
  ["repair.write.partial", "repair", "a copy that ends within a block"],
  ["repair.write.after", "repair", "a copy with some or all blocks, not synced"],
  ["repair.sync.before", "repair", "a complete copy that was not synced"],
  ["repair.sync.after", "repair", "a durable copy whose digest was not checked"],
  ["answer.blockDigests.before", "repair", "a node that requested block digests and gets none"],
  ["answer.blockDigests.partial", "repair", "a node that has half of the digests"],
  ["answer.blockDigests.after", "repair", "a node that knows which blocks it needs, from a node that is dead"],
  ["answer.filePart.before", "repair", "a node that requested a block or a file and gets nothing"],
  ["answer.filePart.partial", "repair", "a node that has the beginning of a block or a file"],
  ["answer.filePart.after", "repair", "a node that has a block or a file, from a node that is dead"],
  ["answer.job.before", "repair", "a member that seems to have no part in a job, though it may have begun it"],
  ["answer.job.after", "repair", "a member that dies right after it reported its part, or accepted the order"],

  ["marker.replace.before", "disk", "a new data directory that is empty"],
  ["marker.replace.partial", "disk", "half a marker under a temporary name"],
  ["marker.replace.written", "disk", "a complete marker under a temporary name"],
  ["marker.replace.after", "disk", "a marker that the identity does not record"],
  ["move.dir.remove.before", "move", "an accepted move, with nothing on disk yet"],
  ["move.dir.remove.after", "move", "the same, and no copies of an earlier attempt"],
  ["move.dir.make.before", "move", "a move without a folder for its copies"],
  ["move.dir.make.after", "move", "an empty folder for the copies"],
  ["move.create.before", "move", "a data file without a copy"],
  ["move.create.after", "move", "an empty copy"],
  ["move.write.before", "move", "an incomplete copy"],
  ["move.write.partial", "move", "a copy that ends within a chunk"],
  ["move.write.after", "move", "a copy that was not synced"],
  ["move.sync.before", "move", "a complete copy that was not synced"],
  ["move.sync.after", "move", "durable copies of some data files"],
  ["move.dir.sync.before", "move", "all copies of a closed replica, their names or their folder's not synced"],
  ["move.dir.sync.after", "move", "durable copies that the identity does not record"],
  ["move.rename.before", "move", "a complete folder under a temporary name"],
  ["move.rename.after", "move", "the replica's folder in both directories, and the old one on record"],
  ["group.dir.remove.before", "move", "a complete copy; the second time, a recorded one beside the old folder"],
  ["group.dir.remove.after", "move", "a complete copy; the second time, a moved replica that was not reopened"],
];

export const CATALOGUE: readonly Failpoint[] = ROWS.map(([name, occasions, meaning]) => ({
  name,
  occasions: occasions.split(" ") as Occasion[],
  meaning,
}));

export function findFailpoint(name: string): Failpoint | undefined {
  return CATALOGUE.find((failpoint) => failpoint.name === name);
}
