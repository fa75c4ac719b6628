import { hasCode, type RingtideError } from "@ringtide/common";
import { withShortPaths } from "@ringtide/query";

/** True for an error that may concern only some of the targets, and that a retry would not resolve. */
export function isErrorOfTarget(error: unknown): error is RingtideError {
  return hasCode(
    error,
    "PATH_INVALID",
    "PATH_NOT_FOUND",
    "SERIES_EXISTS",
    "SERIES_LIMIT",
    "ALIAS_EXISTS",
    "SQL_SEMANTIC",
    "STORAGE_GROUP_EXISTS",
    "STORAGE_GROUP_NOT_FOUND",
    "TABLET_TOO_LARGE",
    "TEMPLATE_CONFLICT",
    "TYPE_MISMATCH",
    "VALUE_OUT_OF_RANGE",
  );
}

/** Collects the targets that a SELECT INTO cannot write, while it goes on with the others. */
export class SkippedTargets {
  /** If false, the first error of a target ends the statement. */
  readonly isEnabled: boolean;
  /** The first error with each code. */
  readonly #errors = new Map<string, RingtideError>();
  readonly #counted = new WeakSet<object>();
  readonly #dropped = new WeakSet<object>();
  #count = 0;
  /** The number of targets for which `has` is true. */
  droppedCount = 0;

  constructor(isEnabled: boolean) {
    this.isEnabled = isEnabled;
  }

  /** Records that a target gets no further values. `target` is undefined if its source has no valid target path. */
  add(target: object | undefined, error: RingtideError): void {
    this.addValues(target, error);
    if (target === undefined || this.#dropped.has(target)) return;
    this.#dropped.add(target);
    this.droppedCount++;
  }

  /** Records that a target lacks some of its values. */
  addValues(target: object | undefined, error: RingtideError): void {
    if (!this.isEnabled) throw error;
    if (!this.#errors.has(error.code)) this.#errors.set(error.code, error);
    if (target === undefined || !this.#counted.has(target)) this.#count++;
    if (target !== undefined) this.#counted.add(target);
  }

  has(target: object): boolean {
    return this.droppedCount > 0 && this.#dropped.has(target);
  }

  throwIfAny(): void {
    const [first] = this.#errors.values();
    if (first !== undefined) throw first;
  }

  get notes(): readonly string[] {
    const reasons = Array.from(this.#errors.values(), ({ code, message }) => `${code}: ${withShortPaths(message)}`);
    return reasons.length === 0 ? [] : [`skipped values of ${this.#count} target series: ${reasons.join("; ")}`];
  }
}
