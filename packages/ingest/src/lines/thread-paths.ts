import { RingtideError } from "@ringtide/common";
import { type KnownPath, PathReceiver, type PathUpdate } from "@ringtide/tsfile";

/** Tells a thread whom it numbers its paths for. */
export interface PathRequest {
  /** A thread forgets its numbers when this changes. */
  readonly receiver: number;
  /** The name that a thread then takes. No other request has the same. */
  readonly newSender: number;
}

export interface ThreadUpdate extends PathUpdate {
  readonly sender: number;
}

let lastNumber = 0;

/** The event loop's ends of the numbered paths of all write threads. */
export class ThreadPaths {
  #current = { number: ++lastNumber, bySender: new Map<number, PathReceiver>() };

  /** Begins a task of a pool of `threads`. Call `receive` as soon as it ends, even if its request has failed. */
  begin(threads: number): {
    readonly request: PathRequest;
    readonly receive: (update: ThreadUpdate) => readonly KnownPath[];
  } {
    // A thread that has died leaves its paths behind.
    if (this.#current.bySender.size > threads) this.#restart();
    const { number, bySender } = this.#current;
    const receive = (update: ThreadUpdate): readonly KnownPath[] => {
      const receiver = bySender.get(update.sender) ?? new PathReceiver();
      bySender.set(update.sender, receiver);
      try {
        return receiver.receive(update);
      } catch (error) {
        // The output of an earlier task was lost.
        if (number === this.#current.number) this.#restart();
        throw new RingtideError("INTERNAL", "the paths from a write thread are incomplete", { cause: error });
      }
    };
    return { request: { receiver: number, newSender: ++lastNumber }, receive };
  }

  #restart(): void {
    this.#current = { number: ++lastNumber, bySender: new Map() };
  }
}
