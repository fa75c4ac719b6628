import { type GroupNumber, groupName, type NodeId, RingtideError, randomBelow } from "@ringtide/common";
import { type Configuration, type Entry, RaftCore } from "@ringtide/raft";
import type { RaftLog, RecoveredGroup, TermRun } from "@ringtide/raftlog";
import type { ClusterOptions, Ports } from "../base/options.ts";
import type { GroupShares } from "./group-host.ts";

/** The clock drift that lease reads tolerate; see `lease_reads`. */
const LEASE_CLOCK_DRIFT = 0.1;
/** A voter's ticks may come early: one just after it heard the leader, and another one after a stall. */
const EARLY_TICKS = 2;

/**
 * Returns the lease duration on the leader's clock. After hearing from the leader, voters grant no vote for
 * `electionTicksMin` ticks (Raft thesis, section 6.4.1). The lease ends before that, even if the leader's clock is slow
 * and the voters' clocks are fast.
 */
export function leaseMsOf(electionTicksMin: number, tickMs: number): number {
  const waitMs = Math.max(0, electionTicksMin - EARLY_TICKS) * tickMs;
  return Math.floor((waitMs * (1 - LEASE_CLOCK_DRIFT)) / (1 + LEASE_CLOCK_DRIFT));
}

const MAX_INFLIGHT_REQUESTS = 256;
const MAX_APPEND_BYTES = 1024 * 1024;
const RECOVERY_READ_BYTES = 16 * 1024 * 1024;
/** Members other than the preferred leader wait this many extra steps of the election range before campaigning. */
export const LATER_PRIORITY = 1;

interface CoreContext {
  readonly options: Pick<
    ClusterOptions,
    | "tickMs"
    | "electionMinMs"
    | "electionMaxMs"
    | "heartbeatMs"
    | "quiesceAfterMs"
    | "leaseReads"
    | "maxEntryBytes"
    | "memoryEntriesMax"
    | "memoryEntriesMin"
  > & { readonly ports: Pick<Ports, "random"> };
  readonly self: NodeId;
  readonly log: RaftLog;
}

interface CoreStart {
  readonly checkpointIndex: number;
  /** The term at `checkpointIndex`. Undefined for old checkpoints, which were stored without one. */
  readonly checkpointTerm: number | undefined;
  /** The members of the group at the checkpoint. */
  readonly configuration: Configuration;
  readonly priority: number;
  /** The leader notifies its followers of a commit after this many ticks; 0 means immediately. */
  readonly commitNoticeTicks: number;
}

/**
 * Opens the consensus core from the node's log, and loads the entries after the checkpoint so that they are replayed.
 */
export async function openCore(
  context: CoreContext,
  group: GroupNumber,
  shares: Pick<GroupShares, "inflightBytes" | "logMemoryBytes">,
  start: CoreStart,
): Promise<RaftCore> {
  const { options, self, log } = context;
  const { checkpointIndex, configuration, priority, commitNoticeTicks } = start;
  await joinLogToCheckpoint(context, group, start);
  const recovered = log.group(group);
  const firstIndex = recovered?.firstIndex ?? 1;
  const lastIndex = recovered?.lastIndex ?? 0;
  const ticks = (ms: number) => Math.max(1, Math.round(ms / options.tickMs));
  return new RaftCore({
    group,
    self,
    configuration,
    hardState: recovered?.hardState ?? { term: 0, vote: 0 },
    log: {
      firstIndex,
      lastIndex,
      termRuns: termRunsOf(recovered, log),
      entries: await readTail(log, group, Math.max(firstIndex, checkpointIndex + 1), lastIndex),
    },
    applied: checkpointIndex,
    commit: checkpointIndex,
    electionTicksMin: ticks(options.electionMinMs),
    electionTicksMax: ticks(options.electionMaxMs),
    heartbeatTicks: ticks(options.heartbeatMs),
    priority,
    firstElectionTicks: ticks(options.electionMaxMs),
    quiesceAfterTicks: options.quiesceAfterMs === 0 ? 0 : ticks(options.quiesceAfterMs),
    leaseMs: options.leaseReads ? leaseMsOf(ticks(options.electionMinMs), options.tickMs) : 0,
    commitNoticeTicks,
    maxInflightRequests: MAX_INFLIGHT_REQUESTS,
    get maxInflightBytes() {
      return shares.inflightBytes;
    },
    maxAppendBytes: MAX_APPEND_BYTES,
    maxUncommittedBytes: options.maxEntryBytes * 4,
    memoryEntriesMax: options.memoryEntriesMax,
    memoryEntriesMin: options.memoryEntriesMin,
    get memoryBytesMax() {
      return shares.logMemoryBytes;
    },
    randomBelow: (bound) => randomBelow(options.ports.random, bound),
    mayVote: recovered?.damaged !== true,
  });
}

/**
 * Makes the log continue from the checkpoint. After a snapshot, or when its tail was damaged, the log may end before
 * the checkpoint or have a different entry there. It is then replaced with a new log that starts after the checkpoint.
 * Throws DISK_CORRUPT if entries after the checkpoint are missing.
 */
async function joinLogToCheckpoint(context: CoreContext, group: GroupNumber, start: CoreStart): Promise<void> {
  const { log } = context;
  const { checkpointIndex, checkpointTerm } = start;
  const firstIndex = log.group(group)?.firstIndex ?? 1;
  const known = log.term(group, checkpointIndex);
  if (known !== undefined && (checkpointTerm === undefined || known === checkpointTerm)) return;
  if (firstIndex > checkpointIndex + 1 || checkpointTerm === undefined)
    throw new RingtideError(
      "DISK_CORRUPT",
      `the log of ${groupName(group)} begins at ${firstIndex} and does not match its checkpoint at ${checkpointIndex}: restore the directory, or replace this node (add-node.sh --replace)`,
    );
  await log.reset(group, checkpointIndex + 1, checkpointTerm);
}

/** Returns the log's term runs, starting at the entry before its first one. Index 0 has term 0. */
function termRunsOf(recovered: RecoveredGroup | undefined, log: RaftLog): readonly TermRun[] {
  if (recovered === undefined) return [{ fromIndex: 0, term: 0 }];
  const before = recovered.firstIndex - 1;
  const [first] = recovered.termRuns;
  if (first !== undefined && first.fromIndex <= before) return recovered.termRuns;
  return [{ fromIndex: before, term: log.term(recovered.group, before) ?? 0 }, ...recovered.termRuns];
}

async function readTail(log: RaftLog, group: number, fromIndex: number, throughIndex: number): Promise<Entry[]> {
  const entries: Entry[] = [];
  for (let next = fromIndex; next <= throughIndex; ) {
    const part = await log.read(group, next, throughIndex, RECOVERY_READ_BYTES);
    for (const entry of part) entries.push(entry);
    next += part.length;
  }
  return entries;
}
