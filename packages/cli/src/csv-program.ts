import type { Running } from "@ringtide/bulk/csv";
import {
  abortOnInterrupt,
  checkPort,
  Progress,
  runProgram,
  SESSION_FLAGS,
  type SessionFlags,
  withSession,
} from "@ringtide/program";
import { offsetsOf } from "@ringtide/sql";

/* The flags and the lifecycle that import-csv.sh and export-csv.sh share. */

export const SHARED_FLAGS = {
  ...SESSION_FLAGS,
  "file-type": { type: "string", hidden: true },
  "sql-dialect": { type: "string", hidden: true },
} as const;

interface Shared {
  readonly port: number;
  readonly zone?: string | undefined;
  readonly fileType?: unknown;
  readonly sqlDialect?: unknown;
}

export function checkShared({ port, zone, fileType = "csv", sqlDialect = "tree" }: Shared): void {
  checkPort(port);
  if (String(fileType).toLowerCase() !== "csv")
    throw new Error("-ft must be csv: use load-tsfile.sh for TsFiles, and start-cli.sh for SQL files");
  if (sqlDialect !== "tree") throw new Error("-sql_dialect must be tree: the table model is not supported");
  if (zone !== undefined) offsetsOf(zone);
}

export function runCsvProgram(flags: SessionFlags, work: (running: Running) => Promise<void>): Promise<void> {
  const [abort, progress] = [new AbortController(), new Progress()];
  const { signal } = abort;
  const run = () =>
    withSession(flags, signal, (session) => {
      abortOnInterrupt(abort);
      return work({ session, progress, signal });
    });
  return runProgram(run, { say: progress.say, interrupt: signal });
}
