import { type ErrorCode, RingtideError } from "@ringtide/common";

const MAX_NAMED = 10;
const MAX_SHOWN_LENGTH = 60;

/** Shortens a client's text for a message. */
export function shown(text: string): string {
  return text.length > MAX_SHOWN_LENGTH ? `${text.slice(0, MAX_SHOWN_LENGTH - 3)}...` : text;
}

/** Counts the values of an insert that are not written, and keeps the first reasons. */
export class RejectedValues {
  readonly byCode = new Map<ErrorCode, { count: number; readonly example: string }>();
  readonly #reasons: string[] = [];
  #unnamed = 0;
  count = 0;

  add(code: ErrorCode, count: number, reason: () => string): void {
    this.count += count;
    const known = this.byCode.get(code);
    if (known === undefined) this.byCode.set(code, { count, example: reason() });
    else known.count += count;
    if (this.#reasons.length < MAX_NAMED) this.#reasons.push(reason());
    else this.#unnamed++;
  }

  /** Returns the error for the response, with the code of the first rejection, or undefined if there was none. */
  error(written: number): RingtideError | undefined {
    const [code] = this.byCode.keys();
    if (code === undefined) return undefined;
    const reasons = [...this.#reasons, ...(this.#unnamed > 0 ? [`and ${this.#unnamed} more`] : [])];
    return new RingtideError(code, `${written} values written, ${this.count} rejected: ${reasons.join("; ")}`);
  }
}
