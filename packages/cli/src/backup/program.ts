import { constants, statSync } from "node:fs";
import { keyOf, type RepositoryOptions } from "@ringtide/backup";
import { RingtideError } from "@ringtide/common";
import { asDiskError, createDisk, holdingClock, systemRandom, zstdCompression } from "@ringtide/common/node";
import { openStore } from "@ringtide/object-store";
import { abortOnInterrupt, commandLine, EXIT_INTERRUPTED, runProgram, say } from "@ringtide/program";

/* What backup.sh, restore.sh and local-cluster.sh share. */

export const MACHINE = { clock: holdingClock, random: systemRandom, disk: createDisk() };

/** Makes yargs refuse what is no whole number from `least` on. */
export function wholeFlag(name: string, least: number) {
  return (given: unknown): number => {
    if (/^\d{1,15}$/.test(String(given)) && Number(given) >= least) return Number(given);
    throw new Error(`--${name} takes a whole number from ${least} on, not '${String(given)}'`);
  };
}

export const STORE_FLAGS = {
  "key-file": { type: "string", requiresArg: true, describe: "the backups are encrypted with the key in this file" },
  "patience-seconds": {
    type: "string",
    default: "60",
    coerce: wholeFlag("patience-seconds", 0),
    describe: "how long a store or a group that fails is waited for",
  },
} as const;

export const PLACE = "a folder, or s3://bucket/path";

export const CHOICE_FLAGS = {
  backup: { type: "string", coerce: wholeFlag("backup", 1), describe: "its number, as backup.sh list shows it" },
  "accept-loss": { type: "boolean", default: false, describe: "go on without what is damaged; reads all of it first" },
} as const;

export interface StoreFlags {
  readonly keyFile?: string | undefined;
  readonly patienceSeconds: number;
}

/** Makes no call to the store yet. */
export async function repositoryOptions(
  place: string,
  flags: StoreFlags,
  signal: AbortSignal,
): Promise<RepositoryOptions> {
  // An empty variable in a script must not stand for the current directory, or for no encryption.
  if (place === "" || flags.keyFile === "")
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `${place === "" ? "the place of the backups" : "--key-file"} is empty`,
    );
  const { keyFile, patienceSeconds } = flags;
  const key = keyFile === undefined ? undefined : keyOf(await MACHINE.disk.readFile(keyFile), keyFile);
  if (keyFile !== undefined && (statSync(keyFile).mode & constants.S_IROTH) !== 0)
    say(`all users of this machine may read the key ${keyFile}: chmod 600 makes it yours alone`);
  const store = await openStore(place, { ...MACHINE, environment: process.env });
  return { ...MACHINE, store, key, compression: zstdCompression, retryTimeoutMs: patienceSeconds * 1000, say, signal };
}

/** A command line whose mistakes end the program with `exitCode`. */
export function storeCommandLine(script: string, words: readonly string[], exitCode = 1) {
  return commandLine(script, words).fail((message, error) => {
    say(message || error.message);
    say(`${script} --help explains all`);
    process.exit(exitCode);
  });
}

/** Runs a program until it ends, or is told to stop. An error ends it with `exitCode`. */
export async function runUntilStopped(run: (signal: AbortSignal) => Promise<void>, exitCode = 1): Promise<void> {
  const stop = new AbortController();
  abortOnInterrupt(stop);
  const options = { convert: asDiskError, say, exitCode: () => exitCode, interrupt: stop.signal };
  await runProgram(() => run(stop.signal), options);
  if (process.exitCode === EXIT_INTERRUPTED) say("stopped. Started again with the same words, it goes on");
}
