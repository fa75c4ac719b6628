import { groupShares } from "@ringtide/cluster";
import { type Config, type GroupNumber, groupName, META_GROUP } from "@ringtide/common";
import type { RaftStatus } from "@ringtide/raft";
import { groupBudgets } from "@ringtide/server";
import { Violation } from "./violation.ts";

/**
 * A leader rejects new entries while the size of this many maximum-size entries is waiting to be applied. A follower's
 * limit is twice as high.
 */
const LEADER_ENTRIES = 4;
const FOLLOWER_ENTRIES = 8;

interface Full {
  readonly lastIndex: number;
  readonly applied: number;
}

/** Checks that the replicas of a node keep within the memory limits of their configuration. */
export class BudgetCheck {
  readonly #node: string;
  readonly #entryBytes: number;
  readonly #memtableBytes: number;
  /** Followers that were over the limit at the last check. */
  readonly #full = new Map<GroupNumber, Full>();

  /** `groups` is the smallest number of data groups that the node may have: they share its memory. */
  constructor(node: string, config: Config, groups: number) {
    this.#node = node;
    this.#entryBytes = config.raftLogBufferSize;
    const { memtableLimitBytes } = groupShares(groupBudgets(config), groups);
    // Entries that are waiting when the memtables reach their limit are still applied, and take up to twice their log
    // size. A follower may have its full limit waiting, and must apply them when it becomes leader.
    this.#memtableBytes = memtableLimitBytes + 2 * (FOLLOWER_ENTRIES + 1) * this.#entryBytes;
  }

  ended(): void {
    this.#full.clear();
  }

  observe(group: GroupNumber, status: RaftStatus, memtableBytes: number): void {
    const { role, unappliedBytes, leaderReady, lastIndex, applied, commit } = status;
    // The core accepts one entry of any size when nothing else waits. A template can be larger than a simulated write.
    const isSingleMetaEntry = group === META_GROUP && lastIndex === applied + 1;
    // A new leader may still hold a follower's backlog. Once ready, it may exceed the limit by one entry.
    if (leaderReady && !isSingleMetaEntry && unappliedBytes > (LEADER_ENTRIES + 1) * this.#entryBytes)
      this.#fail(group, `${unappliedBytes} unapplied bytes as leader`);
    const before = this.#full.get(group);
    if (role === "follower" && before?.applied === applied && lastIndex > before.lastIndex)
      this.#fail(group, `${unappliedBytes} unapplied bytes and still accepts entries`);
    if (role === "follower" && commit > applied && unappliedBytes > FOLLOWER_ENTRIES * this.#entryBytes)
      this.#full.set(group, { lastIndex, applied });
    else if (before !== undefined) this.#full.delete(group);
    if (memtableBytes > this.#memtableBytes) this.#fail(group, `${memtableBytes} bytes of memtables`);
  }

  #fail(group: GroupNumber, what: string): never {
    throw new Violation("budgets", `${this.#node}, ${groupName(group)} holds ${what}`);
  }
}
