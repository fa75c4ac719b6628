import { constants, statSync } from "node:fs";
import { keyOf, type RepositoryOptions } from "@ringtide/backup";
import { RingtideError } from "@ringtide/common";
import { asDiskError, createDisk, holdingClock, systemRandom, zstdCompression } from "@ringtide/common/node";
import { openStore } from "@ringtide/object-store";
import { abortOnInterrupt, commandLine, EXIT_INTERRUPTED, runProgram, say } from "@ringtide/program";

/* Flags and setup shared by backup.sh, restore.sh and local-cluster.sh. */

export const MACHINE = { clock: holdingClock, random: systemRandom, disk: createDisk() };

/** Returns a yargs coercion that accepts only integers of at least `least`. */
export function wholeFlag(name: string, least: number) {
  return (given: unknown): number => {
    if (/^\d{1,15}$/.test(String(given)) && Number(given) >= least) return Number(given);
    throw new Error(`--${name} must be an integer of at least ${least}, not '${String(given)}'`);
  };
}

export const STORE_FLAGS = {
  "key-file": { type: "string", requiresArg: true, describe: "file with the encryption key of the backups" },
  "patience-seconds": {
    type: "string",
    default: "60",
    coerce: wholeFlag("patience-seconds", 0),
    describe: "retry timeout for a failing store or group",
  },
} as const;

export const PLACE = "backup location: a directory or s3://bucket/path";

export const CHOICE_FLAGS = {
  backup: { type: "string", coerce: wholeFlag("backup", 1), describe: "backup number (default: the newest)" },
  "accept-loss": { type: "boolean", default: false, describe: "read the whole backup first, and skip damaged files" },
} as const;

export interface StoreFlags {
  readonly keyFile?: string | undefined;
  readonly patienceSeconds: number;
}

/** Builds the options from the flags, without accessing the store yet. */
export async function repositoryOptions(
  place: string,
  flags: StoreFlags,
  signal: AbortSignal,
): Promise<RepositoryOptions> {
  // An unset variable in a script must not select the current directory or disable encryption.
  if (place === "" || flags.keyFile === "")
    throw new RingtideError("CONFIG_INVALID_VALUE", `${place === "" ? "the backup location" : "--key-file"} is empty`);
  const { keyFile, patienceSeconds } = flags;
  const key = keyFile === undefined ? undefined : keyOf(await MACHINE.disk.readFile(keyFile), keyFile);
  if (keyFile !== undefined && (statSync(keyFile).mode & constants.S_IROTH) !== 0)
    say(`the key file ${keyFile} is readable by all users of this machine: restrict it with chmod 600`);
  const store = await openStore(place, { ...MACHINE, environment: process.env });
  return { ...MACHINE, store, key, compression: zstdCompression, retryTimeoutMs: patienceSeconds * 1000, say, signal };
}

/** Creates a parser whose usage errors exit with `exitCode`. */
export function storeCommandLine(script: string, words: readonly string[], exitCode = 1) {
  return commandLine(script, words).fail((message, error) => {
    say(message || error.message);
    say(`run '${script} --help' for usage`);
    process.exit(exitCode);
  });
}

/** Runs a program until it finishes or is interrupted. An error exits with `exitCode`. */
export async function runUntilStopped(run: (signal: AbortSignal) => Promise<void>, exitCode = 1): Promise<void> {
  const stop = new AbortController();
  abortOnInterrupt(stop);
  const options = { convert: asDiskError, say, exitCode: () => exitCode, interrupt: stop.signal };
  await runProgram(() => run(stop.signal), options);
  if (process.exitCode === EXIT_INTERRUPTED) say("interrupted; run the same command again to resume");
}
