import { BATCH_FIELDS, READ_FLAGS, READ_NAMES, readOptionsOf, withOwnNames } from "@ringtide/bulk/csv";
import { checkCount, commandLine, withHelpLast } from "@ringtide/program";
import { checkShared, SHARED_FLAGS } from "../csv-program.ts";

const NAMES = {
  ...READ_NAMES,
  "-aligned": "aligned",
  "--use_aligned": "aligned",
  "-fd": "fail-dir",
  "-batch": "batch",
  "--batch_size": "batch",
  "-lpf": "lines-per-failed-file",
  "-linesPerFailedFile": "lines-per-failed-file",
  "-tn": "thread-num",
};
const USAGE = `$0 [-h HOST] [-p PORT] [--into DEVICE] FILE|DIR…

Imports CSV files. Their titles are Time,root.a.d1.s(DOUBLE) or Time,Device,s(DOUBLE), with or without types, or any names together with --into. Encoding, separator and the forms of dates and numbers are found in the file. If anything is unclear, the import stops before it writes, and names the flag that decides. Rejected rows go to FILE.failed.csv. An import that was stopped goes on when it is started again with the same arguments.`;
const EPILOGUE = `Exit code: 0 when all is imported; 1 when something was rejected or left out, or the import has stopped; 130 after Ctrl-C.
The flags of IoTDB's scripts work too: -f or -s for the path, -ft csv, -lpf, -tn.`;

export function parseFlags(argv: readonly string[]) {
  // The flag for a path may be repeated, as paths without it.
  const words = withOwnNames(argv, NAMES).filter((word) => !["-s", "-f", "--source"].includes(word));
  const parser = commandLine("import-csv.sh", words, { "parse-positional-numbers": false })
    .usage(USAGE)
    .options(SHARED_FLAGS)
    .options(READ_FLAGS)
    .option("fail-dir", { type: "string", describe: "also -fd: for rejected rows and progress (default: beside FILE)" })
    .option("batch", {
      type: "number",
      default: BATCH_FIELDS,
      describe: "also -batch: most fields that are sent at once",
    })
    .option("aligned", { type: "boolean", default: false, describe: "also -aligned true: new devices are aligned" })
    .option("lines-per-failed-file", { type: "number", hidden: true }) // all rejected rows are in one file
    .option("thread-num", { type: "number", hidden: true }) // files are imported in their order
    .example("$0 dump0.csv", "what export-csv.sh or IoTDB's tool has written")
    .example("$0 --into root.plant.d1 -tz Europe/Berlin meter.csv", "a table of a spreadsheet")
    .example("$0 --into root.plant.d1 --measurement-column Tag --null Bad tags.csv", "one row for each tag and time")
    .epilogue(EPILOGUE)
    .check((flags) => {
      if (flags._.length === 0) throw new Error("name a CSV file or a folder");
      checkShared(flags);
      checkCount("-batch", flags.batch);
      readOptionsOf(flags);
      return true;
    })
    .strictOptions();
  return withHelpLast(parser).parseAsync();
}
