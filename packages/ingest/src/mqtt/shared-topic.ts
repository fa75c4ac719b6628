import { murmur3 } from "@ringtide/common";
import type { Reading } from "./gathering.ts";
import type { JsonObject } from "./values.ts";

const MAX_IDENTITIES = 16;

/** Notices that several sensors publish on one topic, even if their times never collide. */
export class SharedTopic {
  /** The keys that may identify a sensor. */
  readonly #keys: readonly string[];
  /** The hashes of the first identities, and of the previous one. */
  readonly #seen: number[] = [];
  #previous: number | undefined;

  constructor(keys: readonly string[]) {
    this.#keys = keys;
  }

  /** An id that only changes may number the messages. One that comes back after another belongs to a sensor. */
  check(json: JsonObject, { state, into }: Reading): void {
    let text = "";
    for (const key of this.#keys) {
      const value = json[key];
      if (typeof value === "string" || typeof value === "number") text += `${value}\n`;
    }
    const identity = murmur3(text, 0);
    if (text === "" || identity === this.#previous) return;
    this.#previous = identity;
    if (this.#seen.includes(identity)) {
      const keys = this.#keys.join(",");
      into.adjusted("topicShared", 1, `${state.path} gets messages with different ${keys}`, [`tags=${keys}`]);
    } else if (this.#seen.length < MAX_IDENTITIES) this.#seen.push(identity);
  }
}
