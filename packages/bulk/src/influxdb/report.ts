import { RingtideError } from "@ringtide/common";
import type { TimeRange } from "./ranges.ts";
import type { Server } from "./server.ts";

const MAX_MESSAGES = 1000;

export interface ImportOptions {
  readonly source: Server;
  readonly target: Server;
  /** If empty, all but `_internal`. */
  readonly databases: readonly string[];
  readonly since: TimeRange["from"] | undefined;
  readonly until: TimeRange["to"] | undefined;
  readonly isDryRun: boolean;
  readonly copiesAll: boolean;
  readonly allowsPrecisionLoss: boolean;
  readonly createsContinuousQueries: boolean;
  readonly say: (line: string) => void;
  readonly showProgress: (text: () => string) => void;
}

/** A point is one value of one field. */
export interface PolicyCounts {
  readonly database: string;
  readonly policy: string;
  sourcePoints: number;
  targetPoints: number;
  /** Added up by field and time range, so that extra points elsewhere do not hide missing ones. */
  missingPoints: number;
  copiedPoints: number;
  /** Points that InfluxDB still has, but that the policy would hide in Ringtide. They are in no other count. */
  expiredPoints: number;
}

/** The outcome of an import. Its public fields are the output of --json, so their names must not change. */
export class Report {
  readonly dryRun: boolean;
  readonly policies: PolicyCounts[] = [];
  /** The statements that the import ran in Ringtide, or would run. */
  readonly statements: string[] = [];
  /** The users that Ringtide lacks, with the statements that create them. */
  readonly users: { readonly name: string; readonly statements: readonly string[] }[] = [];
  readonly warnings: string[] = [];
  /** What makes the copy incomplete. */
  readonly errors: string[] = [];
  readonly #options: ImportOptions;
  readonly #subjects = new Set<string>();

  constructor(options: ImportOptions) {
    this.#options = options;
    this.dryRun = options.isDryRun;
  }

  /** Reports only the first warning about each subject. */
  warn(message: string, subject = message): void {
    this.#add("warning", this.warnings, message, subject);
  }

  fail(message: string, subject = message): void {
    this.#add("error", this.errors, message, subject);
  }

  /** Call this before the affected points are written. It ends the import unless the user has allowed the loss. */
  precisionLoss(message: string, subject: string): void {
    const refusal = `${message}. To accept this loss, add --allow-precision-loss`;
    if (this.#options.allowsPrecisionLoss) this.warn(message, subject);
    else if (this.dryRun) this.fail(refusal, subject);
    else throw new RingtideError("VALUE_OUT_OF_RANGE", refusal);
  }

  #add(level: string, list: string[], message: string, subject: string): void {
    if (this.#subjects.has(subject) || list.length > MAX_MESSAGES) return;
    this.#subjects.add(subject);
    list.push(list.length < MAX_MESSAGES ? message : `further ${level}s are not shown`);
    this.#options.say(`${level}: ${list.at(-1)}`);
  }
}
