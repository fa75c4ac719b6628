import { EntryKind } from "@ringtide/raft";
import { RaftLog } from "@ringtide/raftlog";
import { World } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { openCore } from "../../src/group/open-core.ts";
import { RaftGroup } from "../../src/group/raft-group.ts";
import { TurnQueue } from "../../src/group/turn-queue.ts";

const GROUP = 16;
const WRITE = { kind: EntryKind.PHYSICAL_PLAN, session: 0, sequence: 0, payload: new Uint8Array(1) };
const TIMES = { tickMs: 50, electionMinMs: 500, electionMaxMs: 1000, heartbeatMs: 100, quiesceAfterMs: 0 };
const LIMITS = { leaseReads: false, maxEntryBytes: 1000, memoryEntriesMax: 100, memoryEntriesMin: 10 };

function rethrow(error: Error): never {
  throw error;
}

/** Node 1 of three, on a simulated machine, elected in term 1. The test plays the other two. */
async function leader() {
  const world = new World(1);
  const during = <T>(work: Promise<T>) => world.scheduler.runFor(work, world.nowMs + 60_000);
  const settle = () => world.scheduler.runUntil(() => false, world.nowMs + 1000);
  const ports = world.addMachine("n1").start();
  const { clock, logger } = ports;
  const log = await during(RaftLog.open({ ...ports, directory: "/log", segmentBytes: 1 << 20, onFailure: rethrow }));
  const configuration = { voters: [1, 2, 3], votersOutgoing: [], learners: [] };
  const start = { checkpointIndex: 0, checkpointTerm: 0, configuration, priority: 0, commitNoticeTicks: 0 };
  const shares = { inflightBytes: 1 << 20, logMemoryBytes: 1 << 20 };
  const core = await during(openCore({ options: { ...TIMES, ...LIMITS, ports }, self: 1, log }, GROUP, shares, start));
  const raft = new RaftGroup({
    ...{ group: GROUP, core, log, clock, logger, turns: new TurnQueue(clock), refusalGraceBytes: 0, onFatal: rethrow },
    machine: { apply: () => ({ ok: true, affected: 1 }), isFull: false, isFullForLeader: false, isSplitting: false },
    transport: { send: () => undefined, isSending: () => false, leaderChanged: () => undefined },
    snapshotToOffer: () => undefined,
    onSnapshotOffer: () => undefined,
  });
  while (raft.status().role === "follower") raft.tick();
  for (const preVote of [true, false]) {
    raft.step({ type: "voteResponse", group: GROUP, from: 2, to: 1, term: 1, askedTerm: 1, granted: true, preVote });
    await settle();
  }
  return { raft, during, settle };
}

it("a leader deposed in the iteration of a commit reports that write as a success, and later ones as unknown", async () => {
  const { raft, during, settle } = await leader();
  const outcomes = Promise.allSettled([raft.propose(WRITE, 10_000), raft.propose(WRITE, 10_000)]);
  await settle();
  const answer = { type: "appendResponse", reject: false, hintTerm: 0, rejectedPrevIndex: 0 } as const;
  raft.step({ ...answer, group: GROUP, from: 2, to: 1, term: 1, index: 2 });
  const entries = [{ ...WRITE, kind: EntryKind.EMPTY_CONTENT, index: 4, term: 2 }];
  raft.step({ type: "append", group: GROUP, from: 3, to: 1, term: 2, prevIndex: 3, prevTerm: 1, entries, commit: 2 });
  expect(await during(outcomes)).toMatchObject([
    { status: "fulfilled", value: { index: 2 } },
    { status: "rejected", reason: { code: "LEADERSHIP_LOST" } },
  ]);
});
