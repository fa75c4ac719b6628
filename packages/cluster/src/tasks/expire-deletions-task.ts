import type { NodeId } from "@ringtide/common";
import type { DeletionRecord } from "../base/deletion-record.ts";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import { type NodeStatus, replicaIn } from "../base/status.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import { activeArchives } from "../meta/awaiting-archives.ts";
import type { MetaState } from "../meta/state.ts";

interface ExpireDeletionsParts extends TaskPorts {
  readonly state: Pick<MetaState, "deletions" | "exports" | "table">;
  readonly statuses: () => Promise<ReadonlyMap<NodeId, NodeStatus | undefined>>;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly time: Pick<ClusterTime, "agreedMs" | "isSure">;
}

const INTERVAL_MS = 10_000;
/** A deletion that an archive needs is renewed by this time. It also covers the deletion's way to the data groups. */
const ARCHIVE_MARGIN_MS = 600_000;

/** Removes deletions from the list when their time is over, and starts the time of those that have none yet. */
export class ExpireDeletionsTask extends PeriodicTask {
  readonly #parts: ExpireDeletionsParts;

  constructor(parts: ExpireDeletionsParts) {
    super(parts, {
      name: "expire_deletions",
      failureMessage: "failed to remove expired deletions from the list; retrying",
      intervalMs: INTERVAL_MS,
      isWanted: () => parts.state.deletions.list.length > 0,
      run: () => this.#round(),
    });
    this.#parts = parts;
  }

  async #round(): Promise<void> {
    const { state, time } = this.#parts;
    const { list } = state.deletions;
    const nowMs = time.isSure ? time.agreedMs : undefined;
    if (nowMs === undefined) return;
    if ((list[0]?.untilMs ?? 0) > nowMs && list.every(({ untilMs }) => untilMs !== undefined)) return;
    await this.#expire(Math.floor(nowMs));
  }

  async #expire(nowMs: number): Promise<void> {
    const { coordinator } = this.#parts;
    const number = (await this.#firstAwaited(nowMs))?.number;
    if (number !== undefined)
      await coordinator.writeMeta(undefined, { kind: "renewDeletion", number, untilMs: nowMs + ARCHIVE_MARGIN_MS });
    await coordinator.writeMeta(undefined, { kind: "expireDeletions", nowMs });
  }

  /** Returns the oldest due deletion whose trash an archive may still need. */
  async #firstAwaited(nowMs: number): Promise<DeletionRecord | undefined> {
    const { state, statuses } = this.#parts;
    const due = state.deletions.list.filter(
      ({ archives, untilMs }) => archives && untilMs !== undefined && untilMs <= nowMs,
    );
    if (due.length === 0) return undefined;
    const nodes = Array.from((await statuses()).values());
    const lagsMs = new Map<number, number>();
    for (const { group } of state.table.groups) {
      const feeds = nodes.flatMap((node) => replicaIn(node, group)?.feeds ?? []);
      for (const { feed } of activeArchives(state.exports)) {
        const seconds = feeds.find((one) => one.feed === feed)?.secondsBehind ?? Number.POSITIVE_INFINITY;
        lagsMs.set(feed, Math.max(lagsMs.get(feed) ?? 0, 1000 * seconds));
      }
    }
    return due.find(({ archives, atMs }) =>
      archives?.feeds.some((feed) => nowMs - (lagsMs.get(feed) ?? 0) < atMs + ARCHIVE_MARGIN_MS),
    );
  }
}
