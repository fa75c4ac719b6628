import { allEnded, CLUSTER_SESSION, META_GROUP, type NodeId, sleep } from "@ringtide/common";
import { encodeCommand } from "@ringtide/engine";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import { type NodeStatus, replicaIn } from "../base/status.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { MetaState } from "../meta/state.ts";
import type { Drop } from "../meta/storage-groups.ts";

interface DropTaskParts extends TaskPorts {
  readonly state: MetaState;
  readonly coordinator: Coordinator;
  /** Returns each member's status, or undefined for one that does not respond. */
  readonly statuses: () => Promise<ReadonlyMap<NodeId, NodeStatus | undefined>>;
}

const KNOWN_POLL_MS = 20;
/** The longest wait for a responding member to catch up. */
const KNOWN_LIMIT_MS = 2000;
/** The pause after a failure. Each attempt adds an entry to the log of every group that it reaches. */
const RETRY_MS = 500;

/** The most storage groups that are dropped concurrently. */
const MOST_AT_ONCE = 100;
/** Lowers that limit if there are many data groups, because these writes share connections with those of clients. */
const MOST_WRITES = 1000;

/**
 * Propagates the deletion of storage groups from the meta group to the data groups. Each data group drops the storage
 * group through an entry in its own log, and then the meta group records the completion. Runs on the meta leader. A
 * former leader may repeat a step late. The deletion's number makes that harmless: it does not drop the rows of a
 * storage group that was created again.
 */
export class DropTask extends PeriodicTask {
  readonly #parts: DropTaskParts;

  constructor(parts: DropTaskParts) {
    super(parts, {
      name: "drop_databases",
      failureMessage: "failed to drop a database; retrying",
      retryMs: RETRY_MS,
      isWanted: () => parts.state.drops.length > 0,
      run: () => this.#round(),
    });
    this.#parts = parts;
  }

  async #round(): Promise<void> {
    const { state } = this.#parts;
    const { drops, appliedIndex } = state;
    await this.#knownEverywhere(appliedIndex);
    const atOnce = Math.min(MOST_AT_ONCE, Math.ceil(MOST_WRITES / state.table.groups.length));
    for (let left = drops; left[0] !== undefined; ) {
      const acknowledged = left[0].number - 1;
      const next = left.filter(({ number }) => number <= acknowledged + atOnce);
      await allEnded(next.map((drop) => this.#drop(drop, acknowledged)));
      left = left.slice(next.length);
    }
  }

  /**
   * Each storage group gets its own entry and number. If several shared one, leaders that know of different deletions
   * would number them differently. All deletions up to `acknowledged` are complete in every group.
   */
  async #drop({ path, number }: Drop, acknowledged: number): Promise<void> {
    const { state, coordinator } = this.#parts;
    const request = { session: CLUSTER_SESSION, sequence: number, acknowledged, retry: false };
    const mark = state.deletions.list.findLast(
      ({ target, keepMs }) => target.kind === "database" && target.drop === number && keepMs > 0,
    );
    const writes = state.table.groups.map(({ group, epoch }) => {
      const payload = encodeCommand(request, { kind: "dropStorageGroup", storageGroup: path, mark }, epoch);
      return coordinator.write(group, request, () => payload);
    });
    await allEnded(writes);
    await coordinator.writeMeta(undefined, { kind: "dropDone", path, number });
  }

  /**
   * Waits until every responding member knows of the deletion. Any other member would still accept inserts for the
   * storage group, and after the drop these would create series without a storage group.
   */
  async #knownEverywhere(index: number): Promise<void> {
    const { statuses, clock } = this.#parts;
    const untilMs = clock.monotonicMs() + KNOWN_LIMIT_MS;
    while (clock.monotonicMs() < untilMs) {
      const lags = [...(await statuses()).values()].some((status) => {
        const meta = replicaIn(status, META_GROUP);
        return meta !== undefined && meta.appliedIndex < index;
      });
      if (!lags) return;
      await sleep(clock, KNOWN_POLL_MS);
    }
  }
}
