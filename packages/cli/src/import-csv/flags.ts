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
const USAGE = `$0 [-h HOST] [-p PORT] [--into DEVICE | --database DB] FILE|DIR…

Import CSV files, .xlsx workbooks and ZIP archives. The header line is Time,root.a.d1.s(DOUBLE) or Time,Device,s(DOUBLE), with optional types; with --into, any column names work. The encoding, the delimiter and the date and number formats are detected. If one is ambiguous, the import stops before writing and names the flag to set. It also stops if it would replace stored points with other values. Files, sheets and entries with the same times get a device each, below --into. Rejected rows go to FILE.failed.csv. To resume an interrupted import, run the same command again.`;
const EPILOGUE = `Exit code: 0 if everything was imported, 1 if data was rejected or skipped or the import failed, 130 after Ctrl-C.
The flags of IoTDB's scripts are also accepted: -f or -s for the path, -ft csv, -lpf, -tn.`;

export function parseFlags(argv: readonly string[]) {
  // IoTDB's path flags are dropped, so that their values become positional arguments and can be repeated.
  const words = withOwnNames(argv, NAMES).filter((word) => !["-s", "-f", "--source"].includes(word));
  const parser = commandLine("import-csv.sh", words, { "parse-positional-numbers": false })
    .usage(USAGE)
    .options(SHARED_FLAGS)
    .options(READ_FLAGS)
    .option("fail-dir", {
      type: "string",
      describe: "directory for rejected rows and the resume file (default: next to FILE; also -fd)",
    })
    .option("batch", {
      type: "number",
      default: BATCH_FIELDS,
      describe: "maximum number of fields per request (also -batch)",
    })
    .option("aligned", { type: "boolean", default: false, describe: "create aligned devices (also -aligned true)" })
    .option("lines-per-failed-file", { type: "number", hidden: true }) // ignored: rejected rows go to one file
    .option("thread-num", { type: "number", hidden: true }) // ignored: files are imported in order
    .example("$0 dump0.csv", "import a file from export-csv.sh or IoTDB's export tool")
    .example("$0 --into root.plant.d1 --preview meter.xlsx", "show what would be stored")
    .example("$0 --into root.plant.d1 -tz Europe/Berlin meter.csv", "import a spreadsheet into one device")
    .example(
      "$0 --into root.plant.d1 --measurement-column Tag --null Bad tags.csv",
      "import a file with one row per tag and time",
    )
    .example("$0 --database telegraf query.csv", "import InfluxDB's annotated CSV, or the influx shell's")
    .example("$0 --tags --into root.plant assets.csv", "tag existing devices from a file such as Device,line,vendor")
    .epilogue(EPILOGUE)
    .check((flags) => {
      if (flags._.length === 0) throw new Error("specify a CSV file or a directory");
      checkShared(flags);
      checkCount("-batch", flags.batch);
      readOptionsOf(flags);
      return true;
    })
    .strictOptions();
  return withHelpLast(parser).parseAsync();
}
