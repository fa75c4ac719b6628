import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { RingtideError } from "../errors.ts";
import { printable } from "../printable.ts";

/** False if there is no terminal to prompt on. */
export const hasTerminal = (): boolean => process.stdin.isTTY === true;

/**
 * Prompts for a secret without echoing it. The prompt goes to standard error, because standard output may be a file.
 */
export async function askSecret(question: string): Promise<string> {
  const unseen = new Writable({ write: (_piece, _encoding, done) => done() });
  const input = createInterface({ input: process.stdin, output: unseen, terminal: true, historySize: 0 });
  process.stderr.write(printable(question));
  try {
    return await new Promise((resolve, reject) => {
      input.once("line", resolve);
      // Ctrl-C and Ctrl-D end the input.
      input.once("close", () => reject(new RingtideError("UNAUTHENTICATED", "no password was given")));
    });
  } finally {
    input.close();
    process.stderr.write("\n");
  }
}
