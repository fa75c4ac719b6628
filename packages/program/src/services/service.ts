import { constants, getPriority, setPriority } from "node:os";
import { resolve } from "node:path";
import { parseFlags, RingtideError, VERSION } from "@ringtide/common";
import { asDiskError, directoryFlag, writeRunFile } from "@ringtide/common/node";
import { say } from "../output.ts";
import { runProgram } from "../run-program.ts";
import { onStopSignal } from "../stop-signals.ts";

/** Below the 30 s after which container runtimes kill a process. */
const STOP_GRACE_MS = 25_000;

/** The parsed command line of the collector or SyncTool. */
export interface ServiceArguments {
  readonly home: string;
  /** The configuration file, or undefined for the shipped one. */
  readonly path: string | undefined;
  readonly flags: Readonly<Record<string, string>>;
}

interface Service {
  /** The name of its run file, by which its stop script finds it. */
  readonly name: string;
  /** The name of its configuration file. */
  readonly file: string;
  readonly usage: string;
  readonly run: (args: ServiceArguments, signal: AbortSignal) => Promise<void>;
}

/** Lowers the CPU priority in favor of nodes and clients. A lower priority is kept, since only root can raise it. */
export function giveWay(): void {
  setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
}

/** Returns a signal that SIGTERM or Ctrl-C aborts. */
export function stopSignal(): AbortSignal {
  const stop = new AbortController();
  onStopSignal((signal) => stop.abort(new RingtideError("SHUTTING_DOWN", `stopped by ${signal}`)), {
    graceMs: STOP_GRACE_MS,
  });
  return stop.signal;
}

/** Runs a service in the foreground until it is stopped. Exits with 1 if it cannot start. */
export function runService({ name, file, usage, run }: Service): void {
  const argv = process.argv.slice(2);
  if (argv.includes("--help") || argv.includes("-h") || argv.includes("--version")) {
    process.stdout.write(argv.includes("--version") ? `${VERSION}\n` : usage);
    return;
  }
  const main = async () => {
    const { c, conf = c, home = ".", ...flags } = parseFlags(argv);
    const signal = stopSignal();
    writeRunFile(directoryFlag("--home", home), name);
    giveWay();
    await run({ home: resolve(home), path: conf === undefined ? undefined : `${conf}/${file}`, flags }, signal);
  };
  void runProgram(main, { convert: asDiskError, say }).then(() => process.exit());
}
