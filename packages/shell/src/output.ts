import { once } from "node:events";
import { printableLines } from "@ringtide/common";

/** Writes to standard output, and resolves when more can be written. Rejects if the signal aborts first. */
export async function out(text: string, signal?: AbortSignal): Promise<void> {
  if (process.stdout.write(text)) return;
  try {
    await once(process.stdout, "drain", { signal });
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  }
}

/** Writes text that is not part of the result to standard error. */
export const say = (text: string): void => {
  process.stderr.write(printableLines(text));
};

/** Ends the program without an error when the reader of its output has closed the pipe, as `| head` does. */
export function leaveWithReader(): void {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code !== "EPIPE") throw error;
    process.exit(0);
  });
}
