import { RingtideError } from "@ringtide/common";
import { MAX_JSON_CONTAINERS, MAX_JSON_DEPTH } from "./limits.ts";

const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;
/** Setting this bit turns `[` into `{`, and `]` into `}`. */
const BRACE_BIT = 0x20;
const OPEN = 0x7b;
const CLOSE = 0x7d;

/** Checks the nesting of JSON while it arrives, because `JSON.parse` cannot be interrupted. */
export class JsonShape {
  #depth = 0;
  #containers = 0;
  #isInString = false;
  /** 1 if the previous chunk ended with the backslash of an escape. */
  #skip = 0;
  #items = 0;
  readonly #maxItems: number;

  /** `maxItems` limits the arrays, objects and commas together. */
  constructor(maxItems = Number.POSITIVE_INFINITY) {
    this.#maxItems = maxItems;
  }

  check(bytes: Uint8Array): void {
    let at = this.#skip;
    for (; at < bytes.length; at++) {
      const byte = bytes[at] ?? 0;
      if (byte === QUOTE) this.#isInString = !this.#isInString;
      else if (this.#isInString) at += byte === BACKSLASH ? 1 : 0;
      else if ((byte | BRACE_BIT) === OPEN) this.#open();
      else if ((byte | BRACE_BIT) === CLOSE) this.#depth--;
      else if (byte === COMMA) this.#items++;
    }
    if (this.#items + this.#containers > this.#maxItems)
      throw new RingtideError("REQUEST_INVALID", "the JSON has too many values: send them in several requests");
    this.#skip = at - bytes.length;
  }

  #open(): void {
    if (++this.#depth > MAX_JSON_DEPTH)
      throw new RingtideError("REQUEST_INVALID", `the JSON body is nested more than ${MAX_JSON_DEPTH} levels deep`);
    if (++this.#containers > MAX_JSON_CONTAINERS)
      throw new RingtideError(
        "TABLET_TOO_LARGE",
        `the JSON body has more than ${MAX_JSON_CONTAINERS} arrays and objects: send it in several requests`,
      );
  }
}

/** Returns the message of an error of `JSON.parse` without the input that it quotes, which may contain a password. */
export function whyNotJson(error: unknown): string {
  return (error instanceof Error ? error.message : "").replace(/, (?:\.\.\.)?".*$/s, "");
}

export function parseJson(text: string): unknown {
  if (text.trim() === "") throw new RingtideError("REQUEST_INVALID", "the body is empty, but must be JSON");
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new RingtideError("REQUEST_INVALID", `the body is not valid JSON: ${whyNotJson(error)}`);
  }
}
