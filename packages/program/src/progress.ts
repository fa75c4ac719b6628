import { bytesText, durationText, printable } from "@ringtide/common";
import { say } from "./output.ts";

const TERMINAL_MS = 250;
const LOG_MS = 10_000;
const BYTES_MS = 5000;
const CLEAR_LINE = "\r\x1b[K";

/** Reports progress on standard error: a terminal gets one line that is overwritten, a log gets a line per interval. */
export class Progress {
  readonly #overwrites: boolean;
  readonly #intervalMs: number;
  #shownMs = performance.now();
  #isShown = false;

  constructor(overwrites = process.stderr.isTTY === true, intervalMs = overwrites ? TERMINAL_MS : LOG_MS) {
    this.#overwrites = overwrites;
    this.#intervalMs = intervalMs;
  }

  /** Prints a line that is not overwritten. */
  readonly say = (line: string): void => {
    this.clear();
    say(line);
  };

  /** Cheap to call often: `text` is evaluated only when a line is due. */
  update(text: () => string): void {
    const nowMs = performance.now();
    if (nowMs - this.#shownMs < this.#intervalMs) return;
    this.#shownMs = nowMs;
    this.#isShown = this.#overwrites;
    if (!this.#overwrites) this.say(text());
    else process.stderr.write(`${CLEAR_LINE}${printable(text()).slice(0, (process.stderr.columns || 80) - 1)}`);
  }

  clear(): void {
    if (this.#isShown) process.stderr.write(CLEAR_LINE);
    this.#isShown = false;
  }
}

/** Returns a callback that reports bytes done, rate and time left. `firstBytes` were done by an earlier run. */
export function byteProgress(firstBytes = 0) {
  const [progress, beganMs] = [new Progress(false, BYTES_MS), performance.now()];
  return (doneBytes: number, allBytes: number): void => {
    if (doneBytes <= firstBytes) return;
    progress.update(() => {
      const bytesPerMs = (doneBytes - firstBytes) / (performance.now() - beganMs);
      const [rate, left] = [bytesText(1000 * bytesPerMs), durationText((allBytes - doneBytes) / bytesPerMs)];
      return `${bytesText(doneBytes)} of ${bytesText(allBytes)}, ${rate}/s, about ${left} left`;
    });
  };
}

export function rateText(rows: number, sinceMs: number): string {
  return `${Math.round((1000 * rows) / Math.max(1, performance.now() - sinceMs)).toLocaleString("en-US")} rows/s`;
}
