import { amount, SEED, seeds } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { RandomCluster } from "./support/random-cluster.ts";

/** RAFT_SEEDS=n runs that many seeds. `SEED=n RAFT_SEEDS=1` prints the whole trace of one. */
const SEEDS = seeds(Number(process.env["RAFT_SEEDS"] ?? amount(50, 1000)));
/** A failure shows this much of the end of its trace. */
const SHOWN_LINES = 100;
const ACTIONS = 5000;
const CALM_ROUNDS = 300;

function run(cluster: RandomCluster): void {
  for (let phase = 0; phase < 2; phase++) {
    cluster.runFaults(ACTIONS / 2);
    cluster.runUntilHealed(CALM_ROUNDS);
    cluster.runUntilQuiet(CALM_ROUNDS);
  }
}

/** The trace of a seed. If the run fails, the error is its last line. */
function traceOf(seed: number): string[] {
  const lines: string[] = [];
  try {
    run(new RandomCluster(seed, (line) => lines.push(line)));
  } catch (error) {
    lines.push(String(error));
  }
  return lines;
}

/** Tracing is slow, so only a seed that fails runs a second time with a trace. */
function runSeed(seed: number): RandomCluster {
  const cluster = new RandomCluster(seed, SEEDS.length === 1 ? console.log : undefined);
  try {
    run(cluster);
  } catch (error) {
    const end = traceOf(seed).slice(-SHOWN_LINES).join("\n");
    throw new Error(`SEED=${seed} fails (RAFT_SEEDS=1 prints the whole trace):\n${end}`, { cause: error });
  }
  return cluster;
}

describe("cores under random faults", () => {
  it("keep every safety property, and make progress once faults stop", () => {
    const total = { committed: 0, reads: 0, changes: 0, snapshots: 0, quietGroups: 0 };
    for (const seed of SEEDS) {
      const { committedCount, seen } = runSeed(seed);
      total.committed += committedCount;
      for (const [what, count] of Object.entries(seen)) total[what as keyof typeof total] += count;
    }
    console.log(`seeds ${SEED} to ${SEEDS.at(-1)}: ${JSON.stringify(total)}`);
    if (SEEDS.length === 1) return;
    // A run in which little happens proves little.
    const least = { committed: 20, reads: 5, changes: 1, snapshots: 0.5, quietGroups: 0.3 };
    for (const [what, count] of Object.entries(least))
      expect(total[what as keyof typeof total], what).toBeGreaterThan(SEEDS.length * count);
  });

  it("behave identically for the same seed", () => {
    const [first, second]: [string[], string[]] = [[], []];
    for (const lines of [first, second]) run(new RandomCluster(SEED, (line) => lines.push(line)));
    expect(first.length).toBeGreaterThan(0);
    expect(first.join("\n")).toBe(second.join("\n"));
  });
});
