import type { SeededRandom } from "@ringtide/testkit";
import { pause } from "../load.ts";
import type { Journal } from "./journal.ts";
import { type NodeFaults, OUTAGES } from "./node-faults.ts";
import type { SiteFaults } from "./site-faults.ts";

const MIN_PHASE_MS = 4000;
/** Longer than the timeouts of requests, and long enough that a returning node needs snapshots. */
const MAX_PHASE_MS = 45_000;

interface Fault {
  readonly name: string;
  readonly inject: () => Promise<void>;
}

interface ScheduleParts {
  readonly nodeFaults: NodeFaults;
  readonly siteFaults: SiteFaults;
  readonly journal: Journal;
  readonly random: SeededRandom;
  readonly runMs: number;
}

/** Injects the faults one after the other, and lets the cluster recover between them. */
export class Schedule {
  readonly #parts: ScheduleParts;

  constructor(parts: ScheduleParts) {
    this.#parts = parts;
  }

  readonly #phase = (): Promise<void> => {
    const { random, runMs } = this.#parts;
    return pause(random.between(MIN_PHASE_MS, Math.min(MAX_PHASE_MS, runMs / 10)));
  };

  /**
   * Always completes the first round. Restarts would hide a leak, so they come only before and, unless the run is
   * short, after the rounds.
   */
  async run(): Promise<void> {
    for (const fault of this.#restarts(false)) await this.#inject(fault);
    const untilMs = performance.now() + this.#parts.runMs;
    let rounds = 0;
    do {
      for (const fault of this.#round(rounds % 2 === 1))
        if (rounds === 0 || performance.now() < untilMs) await this.#inject(fault);
      rounds++;
    } while (performance.now() < untilMs);
    if (rounds > 1) for (const fault of this.#restarts(true)) await this.#inject(fault);
  }

  async #inject({ name, inject }: Fault): Promise<void> {
    const { nodeFaults, journal } = this.#parts;
    await this.#phase();
    await journal.check(name, inject);
    await journal.check(`recovery after ${name}`, () => nodeFaults.recover());
  }

  #restarts(isClean: boolean): Fault[] {
    const { siteFaults } = this.#parts;
    return [
      { name: "a power cut", inject: () => siteFaults.cutPower(this.#phase) },
      { name: "a restart of the SyncTool", inject: () => siteFaults.restartSyncTool(this.#phase, isClean) },
      { name: "a restart of the sync target", inject: () => siteFaults.restartSyncTarget(this.#phase, isClean) },
    ];
  }

  /** With `disturbsMoves`, a node fails while the replicas of a joining or leaving node move. */
  #round(disturbsMoves: boolean): Fault[] {
    const { nodeFaults, siteFaults, random } = this.#parts;
    const duringMoves = async (): Promise<void> => {
      if (disturbsMoves) await nodeFaults.interrupt(random.pick(OUTAGES), this.#phase);
    };
    const faults: Fault[] = [
      { name: "an added node", inject: () => nodeFaults.add(duringMoves) },
      { name: "a removed node", inject: () => nodeFaults.remove(duringMoves) },
    ];
    const withRotation = random.pick(OUTAGES);
    const others: Fault[] = [
      ...OUTAGES.map((outage) => ({
        name: `a node that is ${outage}${outage === withRotation ? " during a rotation of the secret" : ""}`,
        inject: () => nodeFaults.interrupt(outage, this.#phase, outage === withRotation),
      })),
      { name: "a flood", inject: () => siteFaults.flood(this.#phase) },
      { name: "a change of the default policy", inject: () => siteFaults.changeDefaultPolicy() },
    ];
    for (const fault of others) faults.splice(random.below(faults.length + 1), 0, fault);
    return faults;
  }
}
