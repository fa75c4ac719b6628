import type { NodeId } from "@ringtide/common";
import { MAX_MAINTENANCE_DAYS, type NodeRecord, type Probation } from "../base/members.ts";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { Absences } from "../health/absences.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { PlanCommand } from "../meta/plan-command.ts";
import type { MetaState } from "../meta/state.ts";

interface DeadNodeTaskParts extends TaskPorts {
  readonly state: MetaState;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly absences: Absences;
  readonly time: Pick<ClusterTime, "majorityMs" | "isSure">;
  readonly options: { readonly deadNodeAfterMs: number };
}

const INTERVAL_MS = 500;
/** Maintenance that ends later than this was begun while the clocks were ahead. */
const MAX_REMAINING_MS = (MAX_MAINTENANCE_DAYS + 1) * 24 * 3_600_000;
const MAX_PROBATION_MS = 24 * 3_600_000;
/** Earlier returns no longer count once the last probation has been over for this long. */
const FORGET_RETURNS_MS = 7 * 24 * 3_600_000;

/**
 * Marks absent nodes as dead, clears the mark when they return, ends maintenance that has expired, and shortens
 * probations that are too long. `PlacementTask` moves the replicas. Runs on the meta leader.
 */
export class DeadNodeTask extends PeriodicTask {
  readonly #parts: DeadNodeTaskParts;
  /** The last logged reason why each silent node is not replaced. */
  readonly #obstacles = new Map<NodeId, string>();

  constructor(parts: DeadNodeTaskParts) {
    super(parts, {
      name: "dead_nodes",
      failureMessage: "failed to record the state of a node; retrying",
      intervalMs: INTERVAL_MS,
      run: () => this.#round(),
    });
    this.#parts = parts;
  }

  async #round(): Promise<void> {
    const { state, absences, time } = this.#parts;
    for (const node of state.members) {
      if (node.isLost) continue;
      const nowMs = time.majorityMs;
      const { id, isDead, maintenanceUntilMs } = node;
      if (nowMs !== undefined) await this.#limitProbation(node, nowMs);
      if (
        nowMs !== undefined &&
        maintenanceUntilMs !== undefined &&
        this.#isMaintenanceOver(maintenanceUntilMs - nowMs)
      )
        await this.#endMaintenance(id, maintenanceUntilMs);
      else if (nowMs !== undefined && isDead && absences.isPresent(id)) await this.#markAlive(node, nowMs);
      else if (!isDead && absences.isSilent(id)) await this.#markDeadIfDue(node);
      else this.#obstacles.delete(id);
    }
  }

  #isMaintenanceOver(remainingMs: number): boolean {
    return remainingMs <= 0 || (this.#parts.time.isSure && remainingMs > MAX_REMAINING_MS);
  }

  async #endMaintenance(node: NodeId, ifUntilMs: number): Promise<void> {
    if (await this.#write({ kind: "endMaintenance", node, ifUntilMs }))
      this.#parts.logger.info("the maintenance of a node has expired", { node });
  }

  /** A probation that ends far beyond its length began before the clocks were set back, or the setting was lowered. */
  async #limitProbation({ id: node, probation }: NodeRecord, nowMs: number): Promise<void> {
    const { options, logger } = this.#parts;
    if (probation === undefined || probation.returns <= 1) return;
    // The setting 0 turns the marking of dead nodes off, and says nothing about the length.
    const lengthMs = probationMs(probation.returns, options.deadNodeAfterMs) || MAX_PROBATION_MS;
    if (probation.untilMs - nowMs <= 2 * lengthMs) return;
    if (await this.#write({ kind: "shortenProbation", node, untilMs: nowMs + lengthMs }))
      logger.info("shortened a probation, because the clocks were set back or dead_node_after_ms was lowered", {
        node,
        probationMs: lengthMs,
      });
  }

  async #markAlive({ id: node, probation: previous }: NodeRecord, nowMs: number): Promise<void> {
    const { options, logger } = this.#parts;
    const probation = nextProbation(previous, nowMs, options.deadNodeAfterMs);
    if (await this.#write({ kind: "markAlive", node, ...probation }))
      logger.info("a dead node has returned", { node, probationMs: probation.untilMs - nowMs });
  }

  async #markDeadIfDue(record: NodeRecord): Promise<void> {
    const { state, absences, options, logger } = this.#parts;
    const node = record.id;
    const reason = replacementObstacle(record, state, absences);
    if (reason !== undefined) {
      if (reason !== this.#obstacles.get(node)) logger.info("a silent node will not be replaced", { node, reason });
      this.#obstacles.set(node, reason);
    } else if (absences.remainingMs(node) === 0 && (await this.#write({ kind: "markDead", node })))
      logger.warn("node marked as dead; its replicas move to other nodes where possible", {
        node,
        afterMs: options.deadNodeAfterMs,
      });
  }

  /** Returns whether the command changed the plan. */
  async #write(command: PlanCommand): Promise<boolean> {
    return (await this.#parts.coordinator.writeMeta(undefined, command)).affected > 0;
  }
}

/** Returns why the replicas of a silent node are not replaced for now, however long it stays silent. */
export function replacementObstacle(node: NodeRecord, state: MetaState, absences: Absences): string | undefined {
  if (node.maintenanceUntilMs !== undefined) return "it is in maintenance";
  if (!node.isDead && !Number.isFinite(absences.remainingMs(node.id))) return "dead_node_after_ms is 0";
  if (state.plan.isPaused) return "moves are paused";
  if (absences.areTooManySilent) return "more than a third of the nodes are silent";
  return node.isDead || absences.isAbsent(node.id) ? undefined : "no majority of the nodes reports it as silent";
}

function nextProbation(previous: Probation | undefined, nowMs: number, deadNodeAfterMs: number): Probation {
  if (previous === undefined || nowMs - previous.untilMs > FORGET_RETURNS_MS) return { returns: 1, untilMs: nowMs };
  const returns = previous.returns + 1;
  return { returns, untilMs: nowMs + probationMs(returns, deadNodeAfterMs) };
}

/** The probation doubles with each return, so it soon outlasts the uptime of a node that keeps failing. */
function probationMs(returns: number, deadNodeAfterMs: number): number {
  const factor = Math.min(2 ** (returns - 1), MAX_PROBATION_MS);
  return Math.min(deadNodeAfterMs * factor, MAX_PROBATION_MS);
}
