import type { Session } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import {
  CREDENTIAL_FLAGS,
  explainRefusal,
  readCredentials,
  readTls,
  TLS_FLAGS,
  withPasswordFlag,
} from "@ringtide/common/node";
import { abortOnInterrupt, EXIT_INTERRUPTED, openSession, Report } from "@ringtide/program";
import { offsetsOf } from "@ringtide/sql";
import { withListsJoined } from "./read-flags.ts";

/* What import-csv.sh and export-csv.sh share: flags, the session, Ctrl-C and the exit code. */

const DEFAULT_PORT = 55560;

export const SHARED_FLAGS = {
  host: { alias: "h", type: "string", default: "127.0.0.1", describe: "a node: HOST or HOST:PORT" },
  port: { alias: "p", type: "number", default: DEFAULT_PORT, describe: "its client port" },
  ...CREDENTIAL_FLAGS,
  ...TLS_FLAGS,
  "file-type": { type: "string", hidden: true },
  "sql-dialect": { type: "string", hidden: true },
} as const;

const SHARED_NAMES = {
  "-help": "help",
  "-tz": "zone",
  "--timezone": "zone",
  "-ft": "file-type",
  "-type": "file-type",
  "-sql_dialect": "sql-dialect",
  "--username": "user",
};

/** Gives IoTDB's flags our names: yargs would read `-tz` as two flags, and `-05:00` behind it as more. */
export function withOwnNames(argv: readonly string[], own: Readonly<Record<string, string>>): string[] {
  const names = new Map(Object.entries({ "--zone": "zone", ...SHARED_NAMES, ...own }));
  const given = withListsJoined(withPasswordFlag(argv));
  const words: string[] = [];
  for (let i = 0; i < given.length; i++) {
    const word = given[i] ?? "";
    const name = names.get(word);
    if (name === undefined) words.push(word.replace(/^--[a-z_]+/, (flag) => flag.replaceAll("_", "-")));
    else
      words.push(
        /^-[\d-]+[\s:\d]/.test(given[i + 1] ?? "") || given[i + 1] === "-1" ? `--${name}=${given[++i]}` : `--${name}`,
      );
  }
  return words;
}

interface Shared {
  readonly port: number;
  readonly zone?: string | undefined;
  readonly fileType?: unknown;
  readonly sqlDialect?: unknown;
}

export function checkShared({ port, zone, fileType = "csv", sqlDialect = "tree" }: Shared): void {
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw new Error("--port must be 1 to 65535");
  if (String(fileType).toLowerCase() !== "csv")
    throw new Error("-ft can only be csv: load-tsfile.sh loads TsFiles, and start-cli.sh runs files of SQL");
  if (sqlDialect !== "tree") throw new Error("-sql_dialect can only be tree: there is no table model");
  if (zone !== undefined) offsetsOf(zone);
}

export function checkCount(flag: string, count: unknown): void {
  if (count !== undefined && !(Number.isInteger(count) && Number(count) >= 1))
    throw new Error(`${flag} must be 1 or more`);
}

export interface Running {
  readonly session: Session;
  readonly report: Report;
  readonly signal: AbortSignal;
}

type Flags = Parameters<typeof openSession>[0] & Parameters<typeof readCredentials>[0] & Parameters<typeof readTls>[0];

export async function runProgram(flags: Flags, work: (running: Running) => Promise<void>): Promise<void> {
  const abort = new AbortController();
  const report = new Report();
  try {
    const credentials = await readCredentials(flags);
    const session = await openSession(flags, credentials, readTls(flags));
    abortOnInterrupt(abort);
    // A call that waits for a cluster without a majority ends with the session.
    abort.signal.addEventListener("abort", () => void session.close());
    try {
      await work({ session, report, signal: abort.signal });
    } catch (error) {
      throw explainRefusal(error, credentials);
    } finally {
      await session.close();
    }
  } catch (error) {
    const { code, message } = asRingtideError(error);
    if (!abort.signal.aborted) report.say(`${code}: ${message}`);
    process.exitCode = abort.signal.aborted ? EXIT_INTERRUPTED : 1;
  }
}
