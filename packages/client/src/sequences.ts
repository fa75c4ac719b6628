import { assert } from "@ringtide/common";

/** Numbers a session's requests, starting at 1, and tracks the number up to which all are complete. */
export class Sequences {
  #last = 0;
  #floor = 0;
  readonly #answeredAbove = new Set<number>();

  next(): number {
    return ++this.#last;
  }

  /** All requests up to and including this number are complete. */
  get acknowledged(): number {
    return this.#floor;
  }

  /** Marks a request as complete: it has a response or was abandoned, and will not be sent again. */
  answered(sequence: number): void {
    assert(sequence > this.#floor && sequence <= this.#last, "a sequence number is completed only once");
    this.#answeredAbove.add(sequence);
    while (this.#answeredAbove.delete(this.#floor + 1)) this.#floor++;
  }
}
