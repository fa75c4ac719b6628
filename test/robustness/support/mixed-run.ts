import {
  type CheckResult,
  type Consistency,
  checkLinearizable,
  type Operation,
  SeededRandom,
  type Tally,
} from "@ringtide/testkit";
import { atExit } from "./at-exit.ts";
import { Cluster } from "./cluster.ts";
import { type FaultName, makeTrouble } from "./faults.ts";
import { HistoryClients } from "./history-clients.ts";
import { Load } from "./load.ts";
import { Proxies } from "./proxies.ts";
import { verify } from "./verify.ts";

export interface MixedOptions {
  readonly runMs: number;
  readonly seed: number;
  readonly consistency: Consistency;
  readonly faults: readonly FaultName[];
  readonly settings: Readonly<Record<string, string>>;
  /** Called once with the history, when the clients have stopped or this process exits early. Must be synchronous. */
  readonly onHistory?: (operations: readonly Operation[]) => void;
}

export interface MixedResult {
  readonly faults: ReadonlyMap<FaultName, number>;
  readonly operations: readonly Operation[];
  /** Undefined if the clients failed. */
  readonly tally: Tally | undefined;
  /** Undefined unless the clients read at `strong`, because the other levels are not linearizable. */
  readonly verdict: CheckResult | undefined;
  readonly acknowledgedRows: number;
  /** The violated invariants. */
  readonly problems: readonly string[];
}

/** Runs clients against a cluster of real processes under mixed faults, and then checks all invariants. */
export async function mixedRun(options: MixedOptions): Promise<MixedResult> {
  const { runMs, seed, consistency, settings, onHistory = () => undefined } = options;
  const proxies = new Proxies();
  const cluster = await Cluster.start({ program: "failpoints", network: proxies, settings });
  try {
    const { addresses } = cluster;
    const random = new SeededRandom(seed);
    const load = await Load.start({ addresses, writers: 3, textBytes: 100, paceMs: 40 });
    const history = await HistoryClients.start({ addresses, consistency, random: random.fork() });
    console.log("clients are at work");
    const settled = atExit(() => onHistory(history.operations()));
    const problems: string[] = [];
    const note = (error: unknown) => void problems.push(error instanceof Error ? error.message : String(error));
    const faults = new Map<FaultName, number>();
    try {
      const untilMs = performance.now() + runMs;
      await makeTrouble({ cluster, proxies, random, names: options.faults, untilMs, done: faults });
      await load.goesOn("the last fault");
    } catch (error) {
      note(error); // the history up to here is still checked
    }
    const tally = await history.stop().catch(note);
    await history.readEveryPoint().catch(note);
    const operations = history.operations();
    settled();
    onHistory(operations);
    await verify(cluster, load).catch(note);
    const verdict = consistency === "strong" ? checkLinearizable(operations) : undefined;
    if (verdict?.ok === false) problems.push(verdict.reason);
    return {
      faults,
      operations,
      tally: tally ?? undefined,
      verdict,
      acknowledgedRows: load.acknowledgedRows,
      problems,
    };
  } finally {
    await cluster.end();
  }
}
