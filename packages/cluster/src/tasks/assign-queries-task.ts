import type { NodeId } from "@ringtide/common";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { Peers } from "../health/peers.ts";
import type { Assignment } from "../meta/continuous-command.ts";
import type { ContinuousQuery } from "../meta/continuous-queries.ts";
import type { MetaState } from "../meta/state.ts";

interface AssignQueriesParts extends TaskPorts {
  readonly state: Pick<MetaState, "scheduledQueries" | "members">;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly peers: Pick<Peers, "canRunQueries">;
}

const LOOK_EVERY_MS = 200;
/** A node takes over queries from healthy nodes only after it has been up for this long. */
const STEADY_MS = 60_000;

/** Assigns continuous queries and alert rules to nodes, and again when a node is down. Runs on the meta leader. */
export class AssignQueriesTask extends PeriodicTask {
  readonly #parts: AssignQueriesParts;
  readonly #startedMs: number;
  /** Since when each node has been up, as seen by this leader. */
  #thereSinceMs = new Map<NodeId, number>();
  /** The last queries and nodes that needed no change. */
  #settled: { readonly queries: readonly ContinuousQuery[]; readonly nodes: string } | undefined;

  constructor(parts: AssignQueriesParts) {
    super(parts, {
      name: "assign_queries",
      failureMessage: "failed to assign continuous queries; retrying",
      intervalMs: LOOK_EVERY_MS,
      isWanted: () => parts.state.scheduledQueries.length > 0,
      run: () => this.#round(),
    });
    this.#parts = parts;
    this.#startedMs = parts.clock.monotonicMs();
  }

  async #round(): Promise<void> {
    const { state, peers, coordinator, clock, logger } = this.#parts;
    const queries = state.scheduledQueries;
    const nowMs = clock.monotonicMs();
    const there = state.members
      .map(({ id }) => id)
      .filter((node) => peers.canRunQueries(node, nowMs - this.#startedMs));
    this.#thereSinceMs = new Map(there.map((node) => [node, this.#thereSinceMs.get(node) ?? nowMs]));
    const steady = there.filter((node) => nowMs - (this.#thereSinceMs.get(node) ?? nowMs) >= STEADY_MS);
    const nodes = `${there.join()} ${steady.join()}`;
    if (this.#settled?.queries === queries && this.#settled.nodes === nodes) return;
    const assignments = dueAssignments(queries, there, steady);
    if (assignments.length === 0) {
      this.#settled = { queries, nodes };
      return;
    }
    await coordinator.writeMeta(undefined, { kind: "assignContinuousQueries", assignments });
    logger.info("continuous queries assigned", { queries: assignments.length });
  }
}

/**
 * Assigns each query whose node is not `there` to the node with the fewest queries. Then `steady` nodes take over
 * queries from nodes that have at least two more.
 */
export function dueAssignments(
  queries: readonly Pick<ContinuousQuery, "place" | "attempt" | "node">[],
  there: readonly NodeId[],
  steady: readonly NodeId[],
): readonly Assignment[] {
  const shares = there.map((node) => ({ node, queries: queries.filter((query) => query.node === node) }));
  const bySize = () => shares.toSorted((a, b) => a.queries.length - b.queries.length);
  for (const query of queries) if (!there.includes(query.node)) bySize()[0]?.queries.push(query);
  for (;;) {
    const sorted = bySize();
    const [taker, giver] = [sorted.find(({ node }) => steady.includes(node)), sorted.at(-1)];
    if (taker === undefined || giver === undefined || giver.queries.length - taker.queries.length < 2) break;
    taker.queries.push(...giver.queries.splice(-1));
  }
  return shares.flatMap(({ node, queries: share }) =>
    share.filter((query) => query.node !== node).map(({ place, attempt }) => ({ place, before: attempt, node })),
  );
}
