/* Runs the statements of a tab one after the other, and keeps their results. */

import type { DownloadRange, EditorDeletion, EditorProblem, EditorStatement, EditorStatements } from "@ringtide/proto";
import { asCallError, type CallError, call, UNREACHABLE } from "../api/calls.ts";
import { type Column, type Row, type Summary, streamSql } from "../api/sql.ts";
import { hasTimeAxis } from "../plot/result-bars.ts";
import { NO_PASSWORD } from "./passwords.ts";

export const MAX_ROWS = 100_000;
/** The limit of one result, and of all results that a script keeps. */
export const MAX_BYTES = 32 * 1024 * 1024;
/** The longest time for which arriving rows may keep the browser from drawing. */
const STRETCH_MS = 30;
/** The node parses a long script before it answers. */
const SPLIT_TIMEOUT_MS = 60_000;
/** After these errors, a change may or may not have taken effect. */
const UNCERTAIN = [
  ...[UNREACHABLE, "NET_TIMEOUT", "NET_CLOSED"],
  ...["OUTCOME_UNKNOWN", "WRITE_TIMEOUT", "LEADERSHIP_LOST", "INTERNAL"],
];

export interface Result {
  state: "running" | "done" | "capped" | "stopped" | "failed";
  columns: readonly Column[];
  rows: Row[];
  /** The number of rows received, which stays when a script drops them to make room. */
  count: number;
  bytes: number;
  readonly startMs: number;
  elapsedMs?: number;
  summary?: Summary | undefined;
  /** See `ResultPart`. */
  now?: string | undefined;
  error?: CallError;
}

export interface Step extends EditorStatement {
  readonly sql: string;
  readonly result: Result;
  plan?: Result;
}

export interface RunRequest {
  /** The whole text of the tab. */
  readonly text: string;
  /** An empty range means the statement at that position. */
  readonly from: number;
  readonly to: number;
  readonly zone: string;
}

/** A large deletion that waits for the user. */
export interface Question {
  readonly sql: string;
  readonly warning: string;
  readonly answer: (isConfirmed: boolean) => void;
}

export class Run {
  readonly request: RunRequest;
  /** The statements that have been started. */
  readonly steps: Step[] = [];
  /** The number of statements to run. Undefined until the node has split the text. */
  total: number | undefined;
  /** The reason why nothing ran. */
  error: CallError | undefined;
  /** The index of the step that the user has chosen to see instead of the last one. */
  chosen: number | undefined;
  question: Question | undefined;
  #abort: AbortController | undefined;
  #isDrawDue = false;
  readonly #onChange: () => void;

  constructor(request: RunRequest, onChange: () => void) {
    this.request = request;
    this.#onChange = onChange;
  }

  get isRunning(): boolean {
    return this.#abort !== undefined;
  }

  get shown(): Step | undefined {
    return this.steps.at(this.chosen ?? -1);
  }

  /** Closes the connection, which ends the query on all nodes. */
  stop(): void {
    this.#abort?.abort();
    this.question?.answer(false);
  }

  /** Stops at the first error or canceled deletion. `remember` receives each statement, masked by the node, as it starts. */
  start(remember: (sql: string) => void): void {
    const { text, from, to, zone } = this.request;
    const [body, base] = from === to ? [{ text, at: from, zone }, 0] : [{ text: text.slice(from, to), zone }, from];
    void this.#work(async (signal) => {
      const { statements } = await call<EditorStatements>("statements", { body, signal, timeoutMs: SPLIT_TIMEOUT_MS });
      this.total = statements.length;
      for (const statement of statements) {
        const sql = body.text.slice(statement.from, statement.to);
        if (statement.isDeletion === true && !(await this.#confirm(sql, signal))) break;
        const step = { ...statement, from: base + statement.from, to: base + statement.to, sql, result: newResult() };
        this.steps.push(step);
        remember(statement.masked?.replace(/'\*\*\*'$/, NO_PASSWORD) ?? sql);
        await this.#read(sql, step.result, signal);
        this.#dropOldRows();
        if (signal.aborted || step.result.state === "failed") break;
      }
    });
  }

  /** Asks just before the statement runs, because earlier statements of the script may change what it deletes. */
  async #confirm(sql: string, signal: AbortSignal): Promise<boolean> {
    const body = { text: sql, zone: this.request.zone };
    const { warning } = await call<EditorDeletion>("deletion", { body, signal, timeoutMs: SPLIT_TIMEOUT_MS }).catch(
      (thrown: unknown) => ({ warning: `The affected series could not be counted (${asCallError(thrown).code}).` }),
    );
    if (signal.aborted) return false;
    if (warning === undefined) return true;
    const isConfirmed = await new Promise<boolean>((answer) => {
      this.question = { sql, warning, answer };
      this.#onChange();
    });
    this.question = undefined;
    return isConfirmed;
  }

  /** Fetches the plan of a query. With `analyze`, the node runs the query again. */
  explain(step: Step, analyze: boolean): void {
    if (this.isRunning || step.kind !== "select") return;
    const plan = newResult();
    step.plan = plan;
    void this.#work((signal) => this.#read(`EXPLAIN ${analyze ? "ANALYZE " : ""}${step.sql}`, plan, signal));
  }

  async #work(work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    this.#abort = new AbortController();
    const { signal } = this.#abort;
    this.#onChange();
    try {
      await work(signal);
    } catch (thrown) {
      if (!signal.aborted) this.error = asCallError(thrown);
    }
    this.#abort = undefined;
    this.#onChange();
  }

  async #read(sql: string, result: Result, signal: AbortSignal): Promise<void> {
    this.#onChange();
    let pausedAtMs = Number.NEGATIVE_INFINITY;
    let state: Result["state"] = "done";
    try {
      for await (const part of streamSql(sql, { signal, parameters: { zone: this.request.zone } })) {
        const room = MAX_ROWS - result.count;
        for (const row of part.rows.slice(0, room)) result.count = result.rows.push(row);
        result.columns = part.columns;
        result.summary = part.summary;
        result.now = part.now;
        result.bytes += part.bytes;
        if (part.rows.length > room || (result.bytes >= MAX_BYTES && part.summary === undefined)) {
          state = "capped";
          break;
        }
        this.#drawSoon();
        if (part.summary !== undefined || performance.now() - pausedAtMs < STRETCH_MS) continue;
        // A hidden tab draws nothing, and delays timers by a second or more.
        if (!document.hidden) await new Promise((resolve) => setTimeout(resolve));
        pausedAtMs = performance.now();
      }
    } catch (thrown) {
      state = signal.aborted ? "stopped" : "failed";
      if (!signal.aborted) result.error = asCallError(thrown);
    }
    result.state = state;
    result.elapsedMs = performance.now() - result.startMs;
  }

  /** Uses a timer, because the next part of the result may be minutes away. */
  #drawSoon(): void {
    if (this.#isDrawDue) return;
    this.#isDrawDue = true;
    setTimeout(() => {
      this.#isDrawDue = false;
      this.#onChange();
    }, STRETCH_MS);
  }

  #dropOldRows(): void {
    let bytes = 0;
    for (const [age, { result }] of this.steps.toReversed().entries()) {
      bytes += result.bytes;
      if (age > 0 && bytes > MAX_BYTES) result.rows = [];
    }
  }
}

function newResult(): Result {
  return { state: "running", columns: [], rows: [], count: 0, bytes: 0, startMs: performance.now() };
}

/** Returns the range with which a download repeats the result. */
export function rangeOf({ state, columns, rows, count, now }: Result): DownloadRange {
  if (now === undefined) return {};
  if (state !== "done" || rows.length < count || !hasTimeAxis(columns)) return { now };
  const newestMs = rows.reduce((newest, [time]) => Math.max(newest, Date.parse(String(time))), 0);
  return Number.isNaN(newestMs) ? { now } : { now, newestMs };
}

export function isOutcomeUnknown({ kind, result: { state, error } }: Step): boolean {
  return kind === "change" && (state === "stopped" || UNCERTAIN.includes(error?.code ?? ""));
}

/** Returns the place of a step's error in the tab's text: the whole statement, unless the error says more. */
export function problemOf({ sql, from, to, result: { error } }: Step): EditorProblem | undefined {
  if (error === undefined || error.code === UNREACHABLE) return undefined;
  const message = error.message.replace(/^line \d+:\d+: |\n.*/gs, "");
  const { offset, length, paths } = error.details;
  if (typeof offset === "number" && typeof length === "number")
    return { from: Math.min(to, from + offset), to: Math.min(to, from + offset + length), message };
  const path = Array.isArray(paths) ? String(paths[0]) : undefined;
  if (path === undefined || !sql.includes(path)) return { from, to, message };
  return { from: from + sql.indexOf(path), to: from + sql.indexOf(path) + path.length, message };
}
