import { RingtideError } from "@ringtide/common";
import type { KnownPath, RowBatch } from "./batch.ts";

/*
 * A fleet sends the same paths again and again. The two ends of a channel therefore number them: a path is sent once,
 * and rows carry its number. A number stands for a path, never for a device, so no change of the schema can outdate it.
 */

/** Goes with each message that has numbers. The receiver must get all updates, in order. */
export interface PathUpdate {
  /** Counts the updates. With 0, all earlier numbers are forgotten. */
  readonly sequence: number;
  /** The paths that got the next numbers. */
  readonly paths: readonly string[];
}

/** A receiver refuses more than this. */
export const MAX_NUMBERED_BYTES = 64 * 1024 * 1024;
/**
 * A full sender restarts after this many rows without a number, per number. Restarting at once would make every number
 * useless to a fleet that is too large and reports in cycles.
 */
const MISSES_PER_NUMBER = 8;

/** About the memory of a numbered path at either end. Both ends must count the same, so this must never grow. */
function bytesOf(path: string): number {
  return 80 + path.length;
}

/** The sending end. */
export class PathSender {
  readonly #numbers = new Map<string, number>();
  #unsent: string[] = [];
  #sequence = 0;
  #usedBytes = 0;
  #misses = 0;

  /** Returns the number of each row's path, or the path itself if the numbered ones would exceed `maxBytes`. */
  numbersOf({ devices, known }: Pick<RowBatch, "devices" | "known">, maxBytes: number): (string | number)[] {
    return devices.map((path, row) => this.#numbers.get(path) ?? this.#add(path, known[row] !== undefined, maxBytes));
  }

  #add(path: string, isKnown: boolean, maxBytes: number): string | number {
    if (this.#usedBytes + bytesOf(path) > Math.min(maxBytes, MAX_NUMBERED_BYTES)) {
      this.#misses++;
      return path;
    }
    const number = this.#numbers.size;
    // Any other path may be a slice of a request, which would keep the whole request in memory.
    this.#numbers.set(isKnown ? path : structuredClone(path), number);
    this.#unsent.push(path);
    this.#usedBytes += bytesOf(path);
    return number;
  }

  /** Ends a message. Its numbers are valid only with this update. */
  takeUpdate(): PathUpdate {
    const update = { sequence: this.#sequence++, paths: this.#unsent };
    this.#unsent = [];
    if (this.#misses > MISSES_PER_NUMBER * this.#numbers.size) {
      this.#numbers.clear();
      this.#sequence = 0;
      this.#usedBytes = 0;
      this.#misses = 0;
    }
    return update;
  }
}

/** The receiving end. */
export class PathReceiver {
  #known: KnownPath[] = [];
  #nextSequence = 0;
  #usedBytes = 0;

  /**
   * Returns the paths by number for the update's message. Later updates do not change their meaning. Throws
   * FRAME_MALFORMED if an update was lost, or if the paths exceed the limit.
   */
  receive({ sequence, paths }: PathUpdate): readonly KnownPath[] {
    if (sequence === 0) {
      this.#known = [];
      this.#usedBytes = 0;
    } else if (sequence !== this.#nextSequence)
      throw new RingtideError(
        "FRAME_MALFORMED",
        `update ${sequence} of paths arrived instead of ${this.#nextSequence}`,
      );
    for (const text of paths) {
      this.#usedBytes += bytesOf(text);
      if (this.#usedBytes > MAX_NUMBERED_BYTES)
        throw new RingtideError("FRAME_MALFORMED", `the numbered paths take more than ${MAX_NUMBERED_BYTES} bytes`);
      this.#known.push({ text, slotHash: undefined, deviceId: 0 });
    }
    this.#nextSequence = sequence + 1;
    return this.#known;
  }
}
