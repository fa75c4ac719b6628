import type { Readable } from "node:stream";

/** The character that readline inserts for bytes that are not valid UTF-8. */
const REPLACED = "\ufffd";

/** Detects invalid UTF-8 from the terminal, which readline would replace silently. */
export class TypedBytes {
  #decoder = new TextDecoder("utf-8", { fatal: true });
  #isBroken = false;

  constructor(input: Readable) {
    // Must be the first listener: readline runs a completed line as soon as it receives the bytes.
    input.prependListener("data", (bytes: Uint8Array) => {
      try {
        this.#decoder.decode(bytes, { stream: true });
      } catch {
        this.#isBroken = true;
        this.#decoder = new TextDecoder("utf-8", { fatal: true });
      }
    });
  }

  /** True when characters of the statement were replaced, so that it is not what was typed. */
  spoiled(statement: string): boolean {
    return this.#isBroken && statement.includes(REPLACED);
  }

  /** Forgets invalid bytes that were typed so far. */
  forget(): void {
    this.#isBroken = false;
  }
}
