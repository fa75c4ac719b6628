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

/** Each look for late proposals goes through all of them. */
const EXPIRY_PAUSE_MS = 20;

/** A proposal whose caller waits. */
interface Pending {
  readonly proposal: Proposal;
  readonly resolve: (applied: Applied) => void;
  readonly reject: (error: Error) => void;
  readonly timeoutMs: number;
  /** Infinity once the caller has got WRITE_TIMEOUT. */
  dueMs: number;
  /** The term of its entry; 0 while it has none. */
  term: number;
}

/** Proposals that wait for their place in the log, and those that wait to be applied, by log index. */
export class ProposalTable {
  readonly #clock: Clock;
  readonly #groupName: string;
  #drafts: Pending[] = [];
  readonly #waiting = new Map<number, Pending>();
  /** One timer serves all proposals. Those that are answered in time leave it running. */
  #timer: Timer | undefined;
  #timerDueMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, groupName: string) {
    this.#clock = clock;
    this.#groupName = groupName;
  }

  /** The promise settles a moment after `timeoutMs` at the latest, with WRITE_TIMEOUT. */
  draft(proposal: Proposal, timeoutMs: number): Promise<Applied> {
    return new Promise((resolve, reject) => {
      const dueMs = this.#clock.monotonicMs() + timeoutMs;
      this.#drafts.push({ proposal, resolve, reject, timeoutMs, dueMs, term: 0 });
      this.#expireAt(dueMs);
    });
  }

  /** Hands out the drafts. Each of them has to be added or rejected at once. */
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
   * Settles the proposal that waits for this entry. If the entry has another term, another leader's entry took the
   * place of the proposal, which had no effect.
   */
  applied(entry: Entry, outcome: ApplyOutcome): void {
    const waiting = this.#waiting.get(entry.index);
    if (waiting === undefined) return;
    this.#waiting.delete(entry.index);
    if (waiting.term !== entry.term) {
      waiting.reject(
        new RingtideError("NOT_LEADER", `${this.#groupName}: another leader's entry took the place of this write`),
      );
    } else if (outcome.ok) {
      waiting.resolve({ index: entry.index, affected: outcome.affected, declined: outcome.declined });
    } else {
      const code: ErrorCode = isErrorCode(outcome.code) ? outcome.code : "INTERNAL";
      waiting.reject(new RingtideError(code, outcome.message));
    }
  }

  /**
   * The next leader may still commit what was appended: the outcome is unknown, and callers with a session may repeat.
   */
  leadershipLost(leader: NodeId): void {
    if (this.#waiting.size === 0) return;
    this.#failWaiting(
      new RingtideError("LEADERSHIP_LOST", `${this.#groupName}: leadership was lost while the write was under way`, {
        details: { leader },
      }),
    );
  }

  /** Drafts had no effect, and get `error`. The outcome of the others is unknown. */
  failAll(error: RingtideError): void {
    this.#timer?.cancel();
    this.#timerDueMs = Number.POSITIVE_INFINITY;
    for (const draft of this.takeDrafts()) draft.reject(error);
    const message = `${error.message}, while the write was under way`;
    this.#failWaiting(new RingtideError("LEADERSHIP_LOST", message, { cause: error }));
  }

  #failWaiting(error: RingtideError): void {
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const settle of waiting) settle.reject(error);
  }
}
