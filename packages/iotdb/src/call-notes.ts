import type { ExpiredRows } from "@ringtide/cluster";
import { addExpired } from "@ringtide/session";
import type { Status } from "./generated/messages.ts";

/** A batch may have any number of statements with notes. */
const MAX_NOTES = 10;

/**
 * Collects what one call has to tell its client besides success or failure. IoTDB's protocol has no warnings, so this
 * goes into the message of the status, whose code stays as it is.
 */
export class CallNotes {
  readonly #describe: (expired: ExpiredRows) => string;
  #expired: ExpiredRows | undefined;
  #notes: string[] = [];
  #omitted = 0;

  constructor(describe: (expired: ExpiredRows) => string) {
    this.#describe = describe;
  }

  get isEmpty(): boolean {
    return this.#expired === undefined && this.#notes.length === 0;
  }

  addExpired(expired: ExpiredRows | undefined): void {
    this.#expired = addExpired(this.#expired, expired);
  }

  add(notes: readonly string[]): void {
    for (const note of notes)
      if (this.#notes.length < MAX_NOTES) this.#notes.push(note);
      else this.#omitted++;
  }

  /** Appends the notes to the message of the status, and forgets them. */
  appendTo(status: Status): Status {
    const texts = [
      status.message ?? "",
      this.#expired === undefined ? "" : this.#describe(this.#expired),
      ...this.#notes,
      this.#omitted === 0 ? "" : `${this.#omitted} more notes`,
    ];
    this.#expired = undefined;
    this.#notes = [];
    this.#omitted = 0;
    return { ...status, message: texts.filter((text) => text !== "").join("; ") };
  }
}
