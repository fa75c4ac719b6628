import { printable, printableLines } from "@ringtide/common";

/* Line output that escapes control characters, because names in files and clusters are untrusted text. */

/** Writes one line to standard output. */
export const print = (line: string): void => void process.stdout.write(`${printable(line)}\n`);

/** Writes one line to standard error. */
export const say = (line: string): void => void process.stderr.write(`${printable(line)}\n`);

/** Like `say`, but keeps line breaks. */
export const sayLines = (text: string): void => void process.stderr.write(`${printableLines(text)}\n`);

/** Whether a write failed because the reader has closed the pipe, as `| head` does. */
export const isClosedPipe = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === "EPIPE";

/** Lets the program finish its work, and keep its exit code, when nobody reads its output any more. */
export function ignoreClosedPipes(): void {
  for (const stream of [process.stdout, process.stderr])
    stream.on("error", (error) => {
      if (!isClosedPipe(error)) throw error;
    });
}
