/** `npm run build:console` bundles the web console of a checkout. Running nodes serve the new files at once. */
import { stripVTControlCharacters } from "node:util";
import { bundleConsole, CHECKOUT_CONSOLE } from "./distribution/console.ts";

try {
  await bundleConsole(CHECKOUT_CONSOLE);
} catch (error) {
  // The bundler's message names the file and the line. Its stack trace adds nothing.
  const message = error instanceof Error ? error.message : String(error);
  process.stderr.write(`${process.stderr.isTTY ? message : stripVTControlCharacters(message)}\n`);
  process.exitCode = 1;
}
