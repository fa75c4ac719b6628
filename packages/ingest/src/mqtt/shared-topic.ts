import { murmur3 } from "@ringtide/common";
import type { JsonObject } from "./values.ts";

const MAX_IDENTITIES = 16;

/** Notices that several sensors publish on one topic, even if their times never collide. */
export class SharedTopic {
  /** The keys that may identify a sensor. */
  readonly keys: readonly string[];
  /** The hashes of the first identities, and of the previous one. */
  readonly #seen: number[] = [];
  #previous: number | undefined;

  constructor(keys: readonly string[]) {
    this.keys = keys;
  }

  /**
   * Records the message's identity, and returns true if it has come back after another one: then it belongs to a sensor.
   * An id that only changes may number the messages.
   */
  isReturning(json: JsonObject): boolean {
    let text = "";
    for (const key of this.keys) {
      const value = json[key];
      if (typeof value === "string" || typeof value === "number") text += `${value}\n`;
    }
    const identity = murmur3(text, 0);
    if (text === "" || identity === this.#previous) return false;
    this.#previous = identity;
    if (this.#seen.includes(identity)) return true;
    if (this.#seen.length < MAX_IDENTITIES) this.#seen.push(identity);
    return false;
  }
}
