import type { LogPosition } from "../api.ts";
import type { HistoryRecord } from "../store/change-records.ts";

/** A position from before more forks than this restarts from the beginning. */
const MAX_FORKS = 64;

/** Names the stretches of a group's log between forks, and records where changes are no longer known. */
export class History {
  #record: HistoryRecord;
  #captured: HistoryRecord;

  constructor(record: HistoryRecord) {
    this.#record = record;
    this.#captured = record;
  }

  get record(): HistoryRecord {
    return this.#record;
  }

  /** True once a position may have been taken. Nothing is recorded before. */
  get hasBegun(): boolean {
    return this.#record.name !== 0 || this.#record.forks.length > 0;
  }

  /** Has no effect if the history has a name, because several leaders may propose one. */
  name(name: number): void {
    if (this.#record.name === 0) this.#record = { ...this.#record, name };
  }

  /** Ends the current history. Later entries may have the indexes of lost ones. */
  fork(index: number): void {
    const { name, forks } = this.#record;
    if (name !== 0) this.#record = { ...this.#record, name: 0, forks: [...forks, { name, index }].slice(-MAX_FORKS) };
  }

  lose(what: "lostDeletion" | "lostFile", index: number): void {
    if (this.hasBegun && index > this.#record[what]) this.#record = { ...this.#record, [what]: index };
  }

  /** Returns the last index that this log shares with the one in which the position was taken. */
  indexOf({ index, history }: LogPosition): number {
    const { name, forks } = this.#record;
    return history === name ? index : Math.min(index, forks.find((fork) => fork.name === history)?.index ?? 0);
  }

  /** Returns the record if it has changed since the last call. */
  capture(): HistoryRecord | undefined {
    if (this.#captured === this.#record) return undefined;
    this.#captured = this.#record;
    return this.#record;
  }
}
