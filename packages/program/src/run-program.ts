import { asRingtideError, printableMessage, type RingtideError } from "@ringtide/common";
import { ignoreClosedPipes, sayLines } from "./output.ts";
import { EXIT_INTERRUPTED } from "./stop-signals.ts";

interface RunOptions {
  /** Converts a thrown value to an error with a code. */
  readonly convert?: (thrown: unknown) => RingtideError;
  /** Prints the error. By default only the line breaks of an SQL error are kept. */
  readonly say?: (text: string) => void;
  readonly exitCode?: (error: RingtideError) => number;
  /** An error after this signal has aborted is not printed, and the exit code is 130. */
  readonly interrupt?: AbortSignal;
}

/** Runs a program with its arguments. If it fails, prints `CODE: message` and sets the exit code, by default to 1. */
export async function runProgram(run: (argv: string[]) => Promise<void>, options: RunOptions = {}): Promise<void> {
  const { convert = asRingtideError, say = (text) => sayLines(printableMessage(text)), exitCode, interrupt } = options;
  ignoreClosedPipes();
  try {
    await run(process.argv.slice(2));
  } catch (thrown) {
    const error = convert(thrown);
    if (!interrupt?.aborted) say(`${error.code}: ${error.message}`);
    process.exitCode = interrupt?.aborted ? EXIT_INTERRUPTED : (exitCode?.(error) ?? 1);
  }
}
