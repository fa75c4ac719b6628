import type { ExpiredRows } from "@ringtide/cluster";
import { type Note, noteText } from "@ringtide/query";
import { addExpired } from "@ringtide/session";
import type { Status } from "./generated/messages.ts";

/** The limit on notes per call, since a batch may have any number of statements. */
const MAX_NOTES = 10;

/** Collects a call's notes. IoTDB's protocol has no warnings, so they are appended to the status message. */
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

  add(notes: readonly Note[]): void {
    for (const note of notes)
      if (this.#notes.length < MAX_NOTES) this.#notes.push(noteText(note));
      else this.#omitted++;
  }

  /** Appends the notes to the status message, and clears them. */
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
