import { timeWriter, withOwnNames } from "@ringtide/bulk/csv";
import { checkCount, commandLine, withHelpLast } from "@ringtide/program";
import { checkShared, SHARED_FLAGS } from "../csv-program.ts";

const NAMES = {
  "-td": "target",
  "-q": "query",
  "-f": "prefix-file-name",
  "-pfn": "prefix-file-name",
  "-tfn": "prefix-file-name",
  "-tf": "time-format",
  "-datatype": "datatype",
  "-dt": "datatype",
  "-lpf": "lines-per-file",
  "-linesPerFile": "lines-per-file",
  "-timeout": "timeout",
  "--query_timeout": "timeout",
  "-mfs": "rpc-max-frame-size",
};
const USAGE = `$0 [-h HOST] [-p PORT] -td DIR -q SQL|-s FILE

Export query results to DIR/dump0.csv, dump1.csv and so on. import-csv.sh reads these files back without loss. A file appears only once it is complete.`;
const EPILOGUE = "Exit code: 0 on success, 1 after an error, 130 after Ctrl-C.";

export function parseFlags(argv: readonly string[]) {
  // -t is the target directory in newer IoTDB releases, and the timeout in those that have -td.
  const words = withOwnNames(argv, { ...NAMES, "-t": argv.includes("-td") ? "timeout" : "target" });
  const parser = commandLine("export-csv.sh", words)
    .usage(USAGE)
    .options(SHARED_FLAGS)
    .option("target", {
      type: "string",
      demandOption: "specify the output directory with -td",
      describe: "output directory (also -td, -t)",
    })
    .option("query", { type: "string", describe: "query to export (also -q)" })
    .option("sql-file", { alias: "s", type: "string", describe: "file of queries, one per line or ending in ;" })
    .option("prefix-file-name", { type: "string", default: "dump", describe: "file name prefix (also -f, -pfn)" })
    .option("time-format", {
      type: "string",
      default: "ISO8601",
      describe: "ISO8601, timestamp, or a pattern such as 'yyyy-MM-dd HH:mm:ss' (also -tf)",
    })
    .option("zone", { type: "string", describe: "zone of the output (default: UTC) and of SQL dates (also -tz)" })
    .option("datatype", { type: "boolean", default: true, describe: "add types to headers (also -datatype, -dt)" })
    .option("lines-per-file", { type: "number", describe: "rows per file: dump0_0.csv, dump0_1.csv… (also -lpf)" })
    .option("quotes", {
      choices: ["doubled", "backslash"] as const,
      default: "doubled" as const,
      describe: "how to escape quotes: doubled (RFC 4180), or backslash (for IoTDB's import tool)",
    })
    .option("for-spreadsheets", {
      type: "boolean",
      default: false,
      describe: "prefix an apostrophe to strings that a spreadsheet would run as formulas",
    })
    .option("exact", { type: "boolean", default: false, describe: "do not warn about strings that look like formulas" })
    .option("consistency", {
      choices: ["strong", "mid", "weak"] as const,
      default: "strong" as const,
      describe: "read consistency; mid and weak work without a majority, but may miss the latest rows",
    })
    .option("timeout", {
      type: "number",
      default: 0,
      describe: "query timeout in ms, or 0 for the node's default (also -timeout)",
    })
    .option("rpc-max-frame-size", { type: "number", hidden: true }) // ignored: rows arrive in blocks
    .example('$0 -td out -q "SELECT ** FROM root.plant"', "export one column per series")
    .example('$0 -td out -q "SELECT * FROM root.plant.* ALIGN BY DEVICE"', "export the rows of each device")
    .epilogue(EPILOGUE)
    .check((flags) => {
      if ((flags.query === undefined) === (flags["sql-file"] === undefined))
        throw new Error("specify either a query with -q or a file of queries with -s");
      if (!Number.isInteger(flags.timeout)) throw new Error("-timeout must be a whole number of ms");
      if (flags.exact && flags["for-spreadsheets"])
        throw new Error("--exact and --for-spreadsheets are mutually exclusive");
      checkShared(flags);
      checkCount("-lpf", flags["lines-per-file"]);
      timeWriter(flags["time-format"], "ms", "UTC");
      return true;
    })
    .strict();
  return withHelpLast(parser).parseAsync();
}
