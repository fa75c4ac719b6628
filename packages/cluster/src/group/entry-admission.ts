import { isDeletion } from "@ringtide/engine";
import { EntryKind, type Message } from "@ringtide/raft";

/**
 * Decides which entries a follower accepts while its disk is nearly full. Elections, membership changes, flushes and
 * deletions are accepted. Other commands are accepted up to an allowance, so that writes already in flight can complete.
 * The first rejected command and all entries after it are dropped as if the network had lost them, and the leader
 * resends them.
 */
export class EntryAdmission {
  readonly #graceBytes: () => number;
  #refuses = false;
  #leftBytes = 0;

  constructor(graceBytes: () => number) {
    this.#graceBytes = graceBytes;
  }

  refuse(refuse: boolean): void {
    if (refuse && !this.#refuses) this.#leftBytes = this.#graceBytes();
    this.#refuses = refuse;
  }

  /** Returns the message with only the accepted entries, or undefined if none is accepted. */
  admit(message: Message): Message | undefined {
    if (!this.#refuses || message.type !== "append") return message;
    const { entries } = message;
    let taken = 0;
    for (const { kind, payload } of entries) {
      if (kind === EntryKind.PHYSICAL_PLAN && !isDeletion(payload)) {
        if (this.#leftBytes <= 0) break;
        this.#leftBytes -= payload.length;
      }
      taken++;
    }
    if (taken === entries.length) return message;
    return taken === 0 ? undefined : { ...message, entries: entries.slice(0, taken) };
  }
}
