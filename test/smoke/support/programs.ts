import { rmSync } from "node:fs";
import { eventually } from "@ringtide/testkit/testing";
import { onTestFinished } from "vitest";
import { succeeded } from "../../support/backups.ts";
import { runScript, type Script, type ScriptOptions, temporaryDirectory } from "../../support/scripts.ts";

/** A directory that is removed when the test ends. */
export function scratchDirectory(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** `{ home: "x" }` becomes `--home x`. */
export function flagsOf(values: Readonly<Record<string, string | number>>): string[] {
  return Object.entries(values).flatMap(([key, value]) => [`--${key}`, String(value)]);
}

/** Runs a script of `sbin` and returns its standard output. Throws unless it exits with 0. */
export async function outputOf(script: string, args: readonly string[], options?: ScriptOptions): Promise<string> {
  return (await succeeded(runScript(script, args, options))).out;
}

/** Waits until a running script has printed the text. Fails with its output if it exits first. */
export function printed(script: Script, text: string): Promise<void> {
  return eventually(`the program prints '${text}'`, () => {
    const output = script.out + script.err;
    if (output.includes(text)) return true;
    if (script.child.exitCode === null && script.child.signalCode === null) return false;
    throw new Error(`the program exited before it printed '${text}':\n${output}`);
  });
}
