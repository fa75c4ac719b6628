/** Lets one npm script offer several programs, as in `npm run bench -- ingest --raw`. */
import { writeSync } from "node:fs";
import { join } from "node:path";

export const ROOT = join(import.meta.dirname, "..");

/** A Node.js program that an npm script starts by name. */
export interface Program {
  /** A one-line description for the help. */
  readonly description: string;
  /** The program's path, relative to the repository root. */
  readonly file: string;
  /** Arguments inserted before the user's. */
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface Script<P extends Program = Program> {
  /** The text above the list of names. */
  readonly usage: string;
  readonly programs: Readonly<Record<string, P>>;
}

export const VITEST = "node_modules/vitest/vitest.mjs";

const STDOUT = 1;
const STDERR = 2;

export const asksForHelp = (args: readonly string[]): boolean => args.includes("--help") || args.includes("-h");

/** Writes synchronously, because `replaceProcess` discards buffered output. */
export function printLine(text: string): void {
  writeSync(STDOUT, `${text}\n`);
}

/** Returns the usage text and the list of programs. */
export function helpOf({ usage, programs }: Script): string {
  const width = Math.max(...Object.keys(programs).map((name) => name.length));
  const lines = Object.entries(programs).map(([name, { description }]) => `  ${name.padEnd(width)}  ${description}`);
  return [usage, "", ...lines].join("\n");
}

/** Looks up a program. If the name is unknown, prints the help and exits with code 2. */
export function programOf<P extends Program>(script: Script<P>, name: string): P {
  const program = Object.hasOwn(script.programs, name) ? script.programs[name] : undefined;
  if (program !== undefined) return program;
  writeSync(STDERR, `unknown name '${name}'\n\n${helpOf(script)}\n`);
  return process.exit(2);
}

/** Splits a command line into the name, which comes first and is optional, and the program's flags. */
export function splitName(args: readonly string[]): { name: string | undefined; flags: readonly string[] } {
  const [first, ...rest] = args;
  return first === undefined || first.startsWith("-") ? { name: undefined, flags: args } : { name: first, flags: rest };
}

/** Returns the Node.js arguments that start the program. */
export function nodeArgumentsOf({ file, args = [] }: Program): string[] {
  return [...process.execArgv, join(ROOT, file), ...args];
}

/** Runs the program in place of this process, so that it receives signals and reports its exit code directly. */
export function replaceProcess(program: Program, flags: readonly string[]): never {
  if (process.execve === undefined) throw new Error("this platform does not support process.execve");
  const argv = [process.execPath, ...nodeArgumentsOf(program), ...flags];
  return process.execve(process.execPath, argv, { ...process.env, ...program.env });
}
