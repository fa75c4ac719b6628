import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { ProgressNote } from "../base/progress.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";

interface ProgressNotesParts extends TaskPorts {
  readonly coordinator: Pick<Coordinator, "writeMeta">;
}

/** A node that takes over a query repeats about this much of its runs. */
const SAVE_EVERY_MS = 10_000;

/**
 * Buffers the progress of this node's continuous queries, and periodically saves all of it to the meta group in one
 * command. The meta log therefore grows with time, not with the number of runs.
 */
export class ProgressNotes {
  readonly task: PeriodicTask;
  readonly #parts: ProgressNotesParts;
  /** Keyed by the query's `place`. */
  readonly #unsaved = new Map<number, ProgressNote>();

  constructor(parts: ProgressNotesParts) {
    this.#parts = parts;
    this.task = new PeriodicTask(parts, {
      name: "save_query_progress",
      failureMessage: "failed to save continuous query progress; retrying",
      pauseMs: SAVE_EVERY_MS,
      isWanted: () => this.#unsaved.size > 0,
      run: () => this.#save(this.unsaved),
    });
  }

  get unsaved(): readonly ProgressNote[] {
    return Array.from(this.#unsaved.values());
  }

  add(note: ProgressNote): void {
    this.#unsaved.set(note.place, note);
  }

  async #save(notes: readonly ProgressNote[]): Promise<void> {
    await this.#parts.coordinator.writeMeta(undefined, { kind: "noteContinuousProgress", notes });
    for (const note of notes) if (this.#unsaved.get(note.place) === note) this.#unsaved.delete(note.place);
  }
}
