import type { Session } from "@ringtide/client";
import type { Clock } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Coverage } from "../coverage.ts";
import type { PlainFaultsOptions } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { RunnerFaults } from "./runner-faults.ts";

export const FAULTS_MS = 60_000;

export interface WorkloadContext {
  readonly seed: number;
  readonly cluster: SimCluster;
  readonly coverage: Coverage;
}

/** What a client of a workload acts with. */
export interface Client {
  readonly cluster: SimCluster;
  readonly session: Session;
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly options: PlainFaultsOptions;
  readonly runnerFaults: RunnerFaults;
}

/** Some continuous queries, and the clients that change their sources. */
export interface Workload {
  readonly invariant: string;
  /** Creates the queries. Returns the time that their runs must reach. */
  prepare(session: Session): Promise<number>;
  /** Each is repeated during the faults, after a pause of up to that many ms. */
  readonly writers: readonly (readonly [pauseMs: number, write: (client: Client) => Promise<void>])[];
  /** Injects a fault between two steps of a repair, which random faults rarely hit. */
  readonly fault?: (client: Client) => Promise<void>;
  /** Called once the sources no longer change. Returns a check, which describes a wrong result or counts the results. */
  expect(session: Session, endMs: number): Promise<() => Promise<string | number>>;
}
