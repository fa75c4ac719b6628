import { printable } from "@ringtide/common";

const TERMINAL_MS = 250;
const LOG_MS = 10_000;
const CLEAR_LINE = "\r\x1b[K";

/** Tells on standard error how far some work is: in one line at a terminal, elsewhere with a line now and then. */
export class Report {
  readonly #isTerminal = process.stderr.isTTY === true;
  #shownMs = performance.now();
  #isShown = false;

  /** A line that stays. Names and values in files are anybody's text. */
  readonly say = (line: string): void => {
    this.clear();
    process.stderr.write(`${printable(line)}\n`);
  };

  /** Call often. `text` is asked only when a line is due. */
  progress(text: () => string): void {
    const nowMs = performance.now();
    if (nowMs - this.#shownMs < (this.#isTerminal ? TERMINAL_MS : LOG_MS)) return;
    this.#shownMs = nowMs;
    this.#isShown = this.#isTerminal;
    if (!this.#isTerminal) this.say(text());
    else process.stderr.write(`${CLEAR_LINE}${printable(text()).slice(0, (process.stderr.columns || 80) - 1)}`);
  }

  clear(): void {
    if (this.#isShown) process.stderr.write(CLEAR_LINE);
    this.#isShown = false;
  }
}

export function rateText(rows: number, sinceMs: number): string {
  return `${Math.round((1000 * rows) / Math.max(1, performance.now() - sinceMs)).toLocaleString("en-US")} rows/s`;
}
