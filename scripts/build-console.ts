/** `npm run build:console` bundles the web console into `dist/console`. Running nodes serve the new files at once. */
import { bundleConsole } from "./distribution/console.ts";

try {
  await bundleConsole();
} catch (error) {
  // The bundler's message names the file and the line. Its stack trace adds nothing.
  process.stderr.write(`${error instanceof Error ? error.message : error}\n`);
  process.exitCode = 1;
}
