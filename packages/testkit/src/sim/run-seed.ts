import { assert } from "@ringtide/common";
import { World } from "../ports/world.ts";
import { SeededRandom } from "../random/seeded-random.ts";
import { Violation } from "./checks/violation.ts";
import { Coverage } from "./coverage.ts";
import { TASK_MODULES } from "./sim-cluster.ts";

/** What the runner gives a scenario for one seed. */
export interface SeedContext {
  readonly seed: number;
  /** The scenario must create its clusters in this world. */
  readonly world: World;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
  /** Writes a line to the trace. */
  readonly say: (line: string) => void;
  /** Names the case that the seed has selected, in the trace and in the message of a failure. */
  readonly describe: (description: string) => void;
}

/** Simulates one seed. Resolves with the number of operations that it has checked, or rejects with a violation. */
export type RunScenario = (context: SeedContext) => Promise<number>;

export interface SeedFailure {
  readonly seed: number;
  readonly invariant: string;
  readonly message: string;
}

export interface SeedResult {
  readonly seed: number;
  readonly virtualMs: number;
  readonly events: number;
  readonly operations: number;
  readonly traceHash: string;
  readonly coverage: Readonly<Record<string, number>>;
  readonly failure: SeedFailure | undefined;
}

/** Runs one seed of a scenario. Never rejects: any error is returned as the failure. */
export async function runSeed(run: RunScenario, seed: number, trace?: (line: string) => void): Promise<SeedResult> {
  const world = new World(seed, { taskModules: TASK_MODULES });
  const { scheduler } = world;
  const coverage = new Coverage();
  // Before any cluster adds its checks, so that the event that fails them is in the trace.
  if (trace !== undefined) traceWorld(world, trace);
  let prefix = "";
  const say = (line: string): void => trace?.(`--- ${line}`);
  const describe = (description: string): void => {
    prefix = `${description}: `;
    say(description);
  };
  let operations = 0;
  let failure: SeedFailure | undefined;
  try {
    operations = await run({ seed, world, random: new SeededRandom(seed), coverage, say, describe });
    assert(scheduler.eventCount > 0, "the scenario did not use the runner's world");
    // A violation that was reported after the last event needs another one to be thrown.
    world.network.owner.after(0, "end", () => undefined);
    await scheduler.run(world.nowMs);
  } catch (error) {
    failure = failureOf(seed, error, prefix);
    trace?.(`failure: ${failure.invariant}: ${failure.message}`);
  }
  return {
    seed,
    virtualMs: scheduler.nowMs,
    events: scheduler.eventCount,
    operations,
    traceHash: scheduler.trace.text,
    coverage: coverage.toJSON(),
    failure,
  };
}

function traceWorld({ scheduler, logs }: World, trace: (line: string) => void): void {
  scheduler.onStep.push(({ owner, label, atMs }) => trace(`${atMs.toFixed(3)} ${owner.name} ${label}`));
  logs.onLine.push(({ process, level, message, fields }) =>
    trace(`${process} says ${level}: ${message} ${JSON.stringify(fields)}`),
  );
}

function failureOf(seed: number, error: unknown, prefix: string): SeedFailure {
  if (error instanceof Violation) return { seed, invariant: error.invariant, message: prefix + error.seen };
  const message = error instanceof Error ? `${error.message}\n${error.stack}` : String(error);
  return { seed, invariant: "no error of the program", message: prefix + message };
}
