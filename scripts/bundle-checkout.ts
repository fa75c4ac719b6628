/**
 * Bundles the programs and the web console of a checkout. `sbin/lib.sh` calls it when a source has changed. With the
 * argument `console`, it bundles only that, and running nodes serve the new files at once.
 */
import { stripVTControlCharacters } from "node:util";
import { bundleConsole, CHECKOUT_CONSOLE } from "./distribution/console.ts";
import { bundleCheckoutPrograms } from "./distribution/programs.ts";

const builds = [bundleConsole(CHECKOUT_CONSOLE), ...(process.argv[2] === "console" ? [] : [bundleCheckoutPrograms()])];
for (const result of await Promise.allSettled(builds)) {
  if (result.status === "fulfilled") continue;
  // The bundler's message names the file and the line. Its stack trace adds nothing.
  const message = result.reason instanceof Error ? result.reason.message : String(result.reason);
  process.stderr.write(`${process.stderr.isTTY ? message : stripVTControlCharacters(message)}\n`);
  process.exitCode = 1;
}
