import { asRingtideError, type Clock, type Logger } from "@ringtide/common";
import type { ProgressNote } from "../base/progress.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";

interface ProgressNotesParts {
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A node that takes over a query repeats about this much of its runs. */
const SAVE_EVERY_MS = 10_000;

/**
 * Buffers the progress of this node's continuous queries, and periodically saves all of it to the meta group in one
 * command. The meta log therefore grows with time, not with the number of runs.
 */
export class ProgressNotes {
  readonly #parts: ProgressNotesParts;
  /** Keyed by the query's `place`. */
  readonly #unsaved = new Map<number, ProgressNote>();
  #nextMs = 0;

  constructor(parts: ProgressNotesParts) {
    this.#parts = parts;
  }

  get unsaved(): readonly ProgressNote[] {
    return Array.from(this.#unsaved.values());
  }

  add(note: ProgressNote): void {
    this.#unsaved.set(note.place, note);
  }

  tick(): void {
    if (this.#unsaved.size > 0 && this.#parts.clock.monotonicMs() >= this.#nextMs) void this.#save(this.unsaved);
  }

  async #save(notes: readonly ProgressNote[]): Promise<void> {
    const { coordinator, clock, logger } = this.#parts;
    this.#nextMs = Number.POSITIVE_INFINITY;
    try {
      await coordinator.writeMeta(undefined, { kind: "noteContinuousProgress", notes });
      for (const note of notes) if (this.#unsaved.get(note.place) === note) this.#unsaved.delete(note.place);
    } catch (error) {
      logger.warn("failed to save continuous query progress; retrying", { reason: asRingtideError(error).message });
    } finally {
      this.#nextMs = clock.monotonicMs() + SAVE_EVERY_MS;
    }
  }
}
