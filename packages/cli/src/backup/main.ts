import { list, tidyUp, verifyAll } from "./maintenance.ts";
import { make } from "./make.ts";
import { runUntilStopped } from "./program.ts";

/* Entry point of backup.sh. */

const [command, ...words] = process.argv.slice(2);
// `verify` reserves exit code 1 for a bad backup, so other errors exit with 2.
if (command === "verify") await runUntilStopped((signal) => verifyAll(words, signal), 2);
else if (command === "list") await runUntilStopped((signal) => list(words, signal));
else if (command === "tidy") await runUntilStopped((signal) => tidyUp(words, signal));
else await runUntilStopped((signal) => make(process.argv.slice(2), signal));
