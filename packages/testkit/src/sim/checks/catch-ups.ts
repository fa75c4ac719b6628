import type { GroupNumber, NodeId } from "@ringtide/common";
import type { RaftStatus } from "@ringtide/raft";

interface Seen {
  readonly node: NodeId;
  readonly group: GroupNumber;
  readonly incarnation: number;
  readonly status: Pick<RaftStatus, "lastIndex" | "commit">;
}

interface Behind {
  readonly incarnation: number;
  /** The group's commit index when the replica started. */
  readonly until: number;
  readonly diskReads: number;
}

/** Counts how lagging replicas caught up, for the coverage table. Snapshots are counted from the nodes' log lines. */
export class CatchUps {
  /** Number of times that leaders read entries from their log on disk. */
  diskReads = 0;
  /** Number of replicas that caught up while no leader read its log. */
  fromMemory = 0;
  /** Number of replicas that caught up while leaders read their log. */
  fromDisk = 0;
  readonly #behind = new Map<string, Behind>();

  observe({ node, group, incarnation, status }: Seen, lastCommitted: number): void {
    const key = `${node}/${group}`;
    const behind = this.#behind.get(key);
    if (behind === undefined || behind.incarnation !== incarnation) {
      const until = status.lastIndex < lastCommitted ? lastCommitted : Number.POSITIVE_INFINITY;
      this.#behind.set(key, { incarnation, until, diskReads: this.diskReads });
    } else if (status.commit >= behind.until) {
      if (behind.diskReads === this.diskReads) this.fromMemory++;
      else this.fromDisk++;
      this.#behind.set(key, { ...behind, until: Number.POSITIVE_INFINITY });
    }
  }
}
