import { constants, getPriority, setPriority } from "node:os";
import { resolve } from "node:path";
import { parseFlags, RingtideError, VERSION } from "@ringtide/common";
import { asDiskError, writeRunFile } from "@ringtide/common/node";
import { say } from "../output.ts";
import { runProgram } from "../run-program.ts";
import { onStopSignal } from "../stop-signals.ts";

/** Below the 30 s after which container runtimes kill a process. */
const STOP_GRACE_MS = 25_000;

/** What the command line of a program of the export says. */
export interface ServiceArguments {
  readonly home: string;
  /** The file of the configuration. Undefined: the shipped one. */
  readonly path: string | undefined;
  readonly flags: Readonly<Record<string, string>>;
}

interface Service {
  /** By which its stop script knows it. */
  readonly name: string;
  /** Of its configuration. */
  readonly file: string;
  readonly usage: string;
  readonly run: (args: ServiceArguments, signal: AbortSignal) => Promise<void>;
}

/** Nodes and their clients go first. Only root could raise a priority that is lower already. */
export function giveWay(): void {
  setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
}

/** Aborted by SIGTERM and Ctrl-C. */
export function stopSignal(): AbortSignal {
  const stop = new AbortController();
  onStopSignal((signal) => stop.abort(new RingtideError("SHUTTING_DOWN", `stopped by ${signal}`)), {
    graceMs: STOP_GRACE_MS,
  });
  return stop.signal;
}

/** Runs a program in the foreground until it is stopped. Exit code 1: it could not start. */
export function runService({ name, file, usage, run }: Service): void {
  const argv = process.argv.slice(2);
  if (argv.includes("--help") || argv.includes("-h") || argv.includes("--version")) {
    process.stdout.write(argv.includes("--version") ? `${VERSION}\n` : usage);
    return;
  }
  const main = async () => {
    const { c, conf = c, home = ".", ...flags } = parseFlags(argv);
    const signal = stopSignal();
    writeRunFile(home, name);
    giveWay();
    await run({ home: resolve(home), path: conf === undefined ? undefined : `${conf}/${file}`, flags }, signal);
  };
  void runProgram(main, { convert: asDiskError, say }).then(() => process.exit());
}
