import {
  type Clock,
  type ErrorCode,
  isErrorCode,
  msText,
  type NodeId,
  RingtideError,
  type Timer,
} from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import type { Entry } from "@ringtide/raft";
import type { Applied } from "../base/request.ts";
import type { Proposal } from "./raft-group-options.ts";

/** The minimum interval between timeout checks, each of which scans all proposals. */
const EXPIRY_PAUSE_MS = 20;

/** A proposal whose caller is waiting. */
interface Pending {
  readonly proposal: Proposal;
  readonly resolve: (applied: Applied) => void;
  readonly reject: (error: Error) => void;
  readonly timeoutMs: number;
  /** Infinity once the caller has received WRITE_TIMEOUT. */
  dueMs: number;
  /** The term of its entry; 0 while it has none. */
  term: number;
}

/** Tracks the proposals that have no log index yet (drafts), and those that are waiting to be applied. */
export class ProposalTable {
  readonly #clock: Clock;
  readonly #groupName: string;
  #drafts: Pending[] = [];
  readonly #waiting = new Map<number, Pending>();
  /** One timer serves all proposals. A proposal that completes in time does not cancel it. */
  #timer: Timer | undefined;
  #timerDueMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, groupName: string) {
    this.#clock = clock;
    this.#groupName = groupName;
  }

  /** Adds a draft. The promise rejects with WRITE_TIMEOUT shortly after `timeoutMs`, unless it has settled. */
  draft(proposal: Proposal, timeoutMs: number): Promise<Applied> {
    return new Promise((resolve, reject) => {
      const dueMs = this.#clock.monotonicMs() + timeoutMs;
      this.#drafts.push({ proposal, resolve, reject, timeoutMs, dueMs, term: 0 });
      this.#expireAt(dueMs);
    });
  }

  /** Removes and returns the drafts. The caller must `add` or reject each of them immediately. */
  takeDrafts(): readonly Pending[] {
    const drafts = this.#drafts;
    this.#drafts = [];
    return drafts;
  }

  add(index: number, term: number, draft: Pending): void {
    draft.term = term;
    this.#waiting.set(index, draft);
  }

  #expireAt(dueMs: number): void {
    if (dueMs >= this.#timerDueMs) return;
    this.#timer?.cancel();
    this.#timerDueMs = dueMs;
    this.#timer = this.#clock.setTimer(dueMs - this.#clock.monotonicMs(), () => this.#expire());
  }

  #expire(): void {
    const nowMs = Math.max(this.#clock.monotonicMs(), this.#timerDueMs);
    let nextMs = Number.POSITIVE_INFINITY;
    for (const pending of [...this.#waiting.values(), ...this.#drafts]) {
      if (pending.dueMs <= nowMs) {
        pending.dueMs = Number.POSITIVE_INFINITY;
        const late = `${this.#groupName} did not commit a write within ${msText(pending.timeoutMs)}`;
        pending.reject(new RingtideError("WRITE_TIMEOUT", late));
      }
      nextMs = Math.min(nextMs, pending.dueMs);
    }
    this.#timerDueMs = Number.POSITIVE_INFINITY;
    this.#expireAt(Math.max(nextMs, nowMs + EXPIRY_PAUSE_MS));
  }

  /**
   * Settles the proposal that is waiting for this entry. If the entry has a different term, another leader's entry
   * replaced the proposal, which therefore had no effect.
   */
  applied(entry: Entry, outcome: ApplyOutcome): void {
    const waiting = this.#waiting.get(entry.index);
    if (waiting === undefined) return;
    this.#waiting.delete(entry.index);
    if (waiting.term !== entry.term) {
      waiting.reject(new RingtideError("NOT_LEADER", `${this.#groupName}: another leader's entry replaced this write`));
    } else if (outcome.ok) {
      waiting.resolve({ index: entry.index, affected: outcome.affected, declined: outcome.declined });
    } else {
      const code: ErrorCode = isErrorCode(outcome.code) ? outcome.code : "INTERNAL";
      waiting.reject(new RingtideError(code, outcome.message));
    }
  }

  /**
   * Fails the appended proposals with an unknown outcome, because the next leader may still commit them. Callers with a
   * session can retry.
   */
  leadershipLost(leader: NodeId): void {
    if (this.#waiting.size === 0) return;
    this.#failWaiting(
      new RingtideError("LEADERSHIP_LOST", `${this.#groupName}: leadership was lost while the write was in progress`, {
        details: { leader },
      }),
    );
  }

  /** Rejects the drafts, which had no effect, with `error`, and the other proposals with an unknown outcome. */
  failAll(error: RingtideError): void {
    this.#timer?.cancel();
    this.#timerDueMs = Number.POSITIVE_INFINITY;
    for (const draft of this.takeDrafts()) draft.reject(error);
    const message = `${error.message}, while the write was in progress`;
    this.#failWaiting(new RingtideError("LEADERSHIP_LOST", message, { cause: error }));
  }

  #failWaiting(error: RingtideError): void {
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const settle of waiting) settle.reject(error);
  }
}
