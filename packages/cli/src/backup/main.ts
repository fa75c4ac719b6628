import { list, tidyUp, verifyAll } from "./maintenance.ts";
import { make } from "./make.ts";
import { runUntilStopped } from "./program.ts";

/* The program that backup.sh runs. */

const [command, ...words] = process.argv.slice(2);
// For `verify`, 1 says that a backup is bad.
if (command === "verify") await runUntilStopped((signal) => verifyAll(words, signal), 2);
else if (command === "list") await runUntilStopped((signal) => list(words, signal));
else if (command === "tidy") await runUntilStopped((signal) => tidyUp(words, signal));
else await runUntilStopped((signal) => make(process.argv.slice(2), signal));
