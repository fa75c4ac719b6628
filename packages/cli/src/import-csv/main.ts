import { importFiles, readOptionsOf } from "@ringtide/bulk/csv";
import { print } from "@ringtide/program";
import { runCsvProgram } from "../csv-program.ts";
import { parseFlags } from "./flags.ts";

/* Entry point of import-csv.sh. */

const flags = await parseFlags(process.argv.slice(2));
await runCsvProgram(flags, async (running) => {
  const isWhole = await importFiles(flags._.map(String), {
    ...running,
    options: readOptionsOf(flags),
    directory: flags.failDir,
    batchFields: flags.batch,
    isAligned: flags.aligned,
    print,
    onFailure({ code, message }) {
      running.progress.say(`${code}: ${message}`);
      process.exitCode = 1;
    },
  });
  if (!isWhole) process.exitCode = 1;
});
