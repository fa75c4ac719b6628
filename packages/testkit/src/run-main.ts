import { asRingtideError } from "@ringtide/common";

/**
 * Runs `main` and then exits with its result, even if work is still pending. If `main` rejects, the exit code is 2,
 * which means "no verdict".
 */
export function runMain(main: (argv: readonly string[]) => Promise<number>): void {
  main(process.argv.slice(2)).then(
    (exitCode) => process.exit(exitCode),
    (error: unknown) => {
      process.stderr.write(`${asRingtideError(error).message}\n`);
      process.exit(2);
    },
  );
}
