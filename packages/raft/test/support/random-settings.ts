import type { NodeId } from "@ringtide/common";
import type { Configuration } from "../../src/index.ts";
import type { SeededRandom } from "./random.ts";
import type { CoreLimits } from "./sim-node.ts";

const baseLimits: CoreLimits = {
  electionTicksMin: 6,
  electionTicksMax: 12,
  heartbeatTicks: 2,
  firstElectionTicks: 0,
  leaseMs: 0,
  quiesceAfterTicks: 0,
  commitNoticeTicks: 0,
  maxInflightRequests: 3,
  maxInflightBytes: 1000,
  maxAppendBytes: 300,
  maxUncommittedBytes: 4000,
  memoryEntriesMax: 8,
  memoryEntriesMin: 3,
  memoryBytesMax: 2000,
};

export const TICK_MS = 10;
/** Clocks run between 1/1.1 and 1.1 times real time. */
export const DRIFT = 1.1;
/** The longest safe lease: (electionTicksMin − 1) ticks of the fastest clock, as the slowest clock measures them. */
const LEASE_MS = ((baseLimits.electionTicksMin - 1) * TICK_MS) / DRIFT ** 2;

const configurations: readonly Configuration[] = [
  { voters: [1, 2, 3], votersOutgoing: [], learners: [] },
  { voters: [1, 2, 3], votersOutgoing: [], learners: [] },
  { voters: [1, 2, 3, 4, 5], votersOutgoing: [], learners: [] },
  { voters: [1, 2, 3], votersOutgoing: [], learners: [4] },
  { voters: [1, 2, 3], votersOutgoing: [3, 4, 5], learners: [] },
  { voters: [1], votersOutgoing: [], learners: [2] },
];

/** The settings of one run. Many runs leave out some faults and some features altogether. */
export interface RandomSettings {
  readonly configuration: Configuration;
  /** All nodes that ever take part. */
  readonly ids: readonly NodeId[];
  readonly limits: CoreLimits;
  /** Disks lose durable entries. */
  readonly damage: boolean;
  /** Logs are truncated even if some replica still needs them. */
  readonly snapshots: boolean;
  readonly membership: boolean;
  readonly reads: boolean;
  /** Disks and state machines answer immediately, so leaders replace each other faster. */
  readonly prompt: boolean;
  /** Elections follow each other faster than logs can be repaired. */
  readonly storm: number;
}

export function drawSettings(random: SeededRandom): RandomSettings {
  const configuration = random.pick(configurations);
  const { voters, votersOutgoing, learners } = configuration;
  const membersCount = new Set([...voters, ...votersOutgoing, ...learners]).size;
  // One of three disks may lose durable entries, but not the only one.
  const damage = random.chance(0.15) && voters.length >= 3;
  const membership = !damage && random.chance(0.5);
  const idCount = membership ? Math.max(membersCount, 3 + random.below(3)) : membersCount;
  const leases = random.chance(0.3);
  return {
    configuration,
    ids: Array.from({ length: idCount }, (_, at) => at + 1),
    limits: {
      ...baseLimits,
      leaseMs: leases ? LEASE_MS : 0,
      quiesceAfterTicks: random.chance(0.3) ? 1 + random.below(12) : 0,
      commitNoticeTicks: random.below(2),
      firstElectionTicks: random.pick([0, 12]),
    },
    damage,
    snapshots: random.chance(0.4),
    membership,
    reads: leases || random.chance(0.5),
    // A lease is short. To catch a leader with a lease that it should not have, another leader must replace it
    // immediately.
    prompt: random.chance(leases ? 0.7 : 0.2),
    storm: !leases && random.chance(0.4) ? 4 : 1,
  };
}
