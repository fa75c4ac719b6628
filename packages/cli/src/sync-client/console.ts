import type { LogFields, Logger } from "@ringtide/common";
import { bytesText, durationText, expiredRowsText, printable } from "@ringtide/common";
import type { Progress, RoundReport } from "@ringtide/sync-client";

/** Progress intervals. A terminal gets one line that is overwritten, and a log gets separate lines. */
const TERMINAL_EVERY_MS = 200;
const LINES_EVERY_MS = 10_000;

export function progressText(progress: Progress): string {
  const { doneGroups, totalGroups, doneBytes, totalBytes, bytesPerSecond, leftMs } = progress;
  const group = `group ${doneGroups + 1}/${totalGroups}`;
  const left = leftMs === undefined ? "" : `, ${durationText(leftMs)} left`;
  return `${group}: ${bytesText(doneBytes)}/${bytesText(totalBytes)}, ${bytesText(bytesPerSecond)}/s sent${left}`;
}

export function reportText(report: RoundReport): string {
  const { rows, expired, sentBytes, refused, elsewhere, tookMs, conflicts, heldBack } = report;
  const taken = `${rows.toLocaleString("en")} rows delivered, ${bytesText(sentBytes)} in ${durationText(tookMs)}`;
  const others = elsewhere > 0 ? `; ${elsewhere} groups are sent by the sync clients of other nodes` : "";
  const left = refused > 0 ? `; ${refused} series were fully or partly rejected (see above)` : "";
  const hidden = expired === undefined ? "" : `; in the target cluster, ${expiredRowsText(expired)}`;
  const differing = conflicts === undefined ? "" : `; conflicting properties in ${conflicts} series (see above)`;
  const kept =
    heldBack === undefined
      ? ""
      : `; deletions held back in ${heldBack} series (see above, and sync_deletes in docs/sync.md)`;
  return `${taken}${others}${left}${differing}${kept}${hidden}`;
}

/** The output of the sync client: timestamped log lines, and a progress line during transfers. */
export class Console {
  readonly #write: (text: string) => void;
  readonly #isTerminal: boolean;
  readonly #nowMs: () => number;
  #shownMs = Number.NEGATIVE_INFINITY;
  #hasProgress = false;

  constructor(write: (text: string) => void, isTerminal: boolean, nowMs: () => number) {
    this.#write = write;
    this.#isTerminal = isTerminal;
    this.#nowMs = nowMs;
  }

  line(text: string): void {
    this.#clear();
    this.#write(`${new Date().toISOString()} ${printable(text)}\n`);
  }

  /** Reports a finished round, and resets the timer so that the next one shows progress only if it is slow. */
  report(report: RoundReport): void {
    this.line(reportText(report));
    this.#shownMs = Number.NEGATIVE_INFINITY;
  }

  progress(progress: Progress): void {
    const nowMs = this.#nowMs();
    if (this.#shownMs === Number.NEGATIVE_INFINITY) this.#shownMs = nowMs;
    if (nowMs - this.#shownMs < (this.#isTerminal ? TERMINAL_EVERY_MS : LINES_EVERY_MS)) return;
    const text = progressText(progress);
    if (this.#isTerminal) {
      this.#clear();
      this.#write(text);
      this.#hasProgress = true;
    } else this.line(text);
    this.#shownMs = nowMs;
  }

  #clear(): void {
    if (this.#hasProgress) this.#write("\r\x1b[K");
    this.#hasProgress = false;
  }

  /** Returns a logger that writes plain text instead of JSON. */
  logger(): Logger {
    const at =
      (level: string) =>
      (message: string, fields: LogFields = {}): void => {
        const facts = Object.entries(fields).map(([key, value]) => `${key}: ${String(value)}`);
        this.line(`${level}${message}${facts.length > 0 ? ` (${facts.join(", ")})` : ""}`);
      };
    const [info, warn, error] = [at(""), at("warning: "), at("error: ")];
    const logger: Logger = { debug: () => undefined, info, warn, error, fatal: error, child: () => logger };
    return logger;
  }
}
