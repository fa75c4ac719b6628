import { type GroupNumber, groupName, type Logger } from "@ringtide/common";
import type { Entry, RaftStatus } from "@ringtide/raft";
import type { RaftLog } from "@ringtide/raftlog";

interface ReconciliationParts {
  readonly log: RaftLog;
  readonly logger: Logger;
  readonly group: GroupNumber;
}

/** Logs, for operators, how the replicas of a group reconcile their logs after a leader change. */
export class Reconciliation {
  readonly #parts: ReconciliationParts;
  /** The last term in which this replica led and a majority had its log. */
  #agreedTerm = 0;
  #dropped = 0;

  constructor(parts: ReconciliationParts) {
    this.#parts = parts;
  }

  /** The number of uncommitted entries that this replica has dropped since the node started. */
  get dropped(): number {
    return this.#dropped;
  }

  /** Called by the node's periodic timer. */
  look({ leaderReady, term, commit }: RaftStatus): void {
    if (!leaderReady || term === this.#agreedTerm) return;
    this.#agreedTerm = term;
    const { logger, group } = this.#parts;
    logger.info("new leader's log replicated to a majority", { group: groupName(group), term, through: commit });
  }

  /** Called before entries are appended. They may overwrite uncommitted entries of an earlier leader. */
  appending([first]: readonly Entry[]): void {
    const { log, logger, group } = this.#parts;
    if (first === undefined || log.term(group, first.index) === undefined) return;
    const through = log.group(group)?.lastIndex ?? first.index;
    const count = through - first.index + 1;
    this.#dropped += count;
    logger.info("uncommitted entries dropped", {
      group: groupName(group),
      from: first.index,
      through,
      count,
    });
  }
}
