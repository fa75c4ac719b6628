import type { Session } from "@ringtide/client";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import type { MixedCluster } from "./mixed-cluster.ts";

interface CaseContext {
  readonly cluster: MixedCluster;
  /** The nodes, in the order of their upgrade. */
  readonly first: NodeProcess;
  readonly second: NodeProcess;
  readonly last: NodeProcess;
  /** Sends every statement to the first node. */
  readonly session: Session;
}

/**
 * Checks one feature inside the rolling upgrade. The cluster is under load and has other cases, so a case
 * writes only to its own database, and undoes what it sets for the whole cluster.
 */
export interface UpgradeCase {
  /** Selects the case: `npm run test:upgrade -- rolling -t "case NAME"`. */
  readonly name: string;
  /** How many of the three nodes are upgraded during `whileMixed`. Default: 1. */
  readonly upgradedNodes?: 1 | 2;
  /** Runs while all nodes run the release. */
  readonly before?: (context: CaseContext) => Promise<void>;
  readonly whileMixed: (context: CaseContext) => Promise<void>;
  /** Runs once the cluster has switched to the newest cluster version. */
  readonly after?: (context: CaseContext) => Promise<void>;
}
