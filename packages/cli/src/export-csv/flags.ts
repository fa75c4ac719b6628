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

Writes the rows of queries to DIR/dump0.csv, dump1.csv and so on, which import-csv.sh reads back without loss.`;
const EPILOGUE = `Exit code: 0; 1 after an error; 130 after Ctrl-C. A file gets its name when it is whole.`;

export function parseFlags(argv: readonly string[]) {
  // -t is the folder in IoTDB's newer releases, and the time limit in those that have -td.
  const words = withOwnNames(argv, { ...NAMES, "-t": argv.includes("-td") ? "timeout" : "target" });
  const parser = commandLine("export-csv.sh", words)
    .usage(USAGE)
    .options(SHARED_FLAGS)
    .option("target", { type: "string", demandOption: "name a folder with -td", describe: "also -td, -t: the folder" })
    .option("query", { type: "string", describe: "also -q: the query" })
    .option("sql-file", { alias: "s", type: "string", describe: "a file of queries, with semicolons or one a line" })
    .option("prefix-file-name", { type: "string", default: "dump", describe: "also -f, -pfn: how the names begin" })
    .option("time-format", {
      type: "string",
      default: "ISO8601",
      describe: "also -tf: ISO8601, timestamp, or a pattern such as 'yyyy-MM-dd HH:mm:ss'",
    })
    .option("zone", { type: "string", describe: "also -tz: of times written (default UTC) and of dates in SQL" })
    .option("datatype", { type: "boolean", default: true, describe: "also -datatype, -dt: types in the titles" })
    .option("lines-per-file", { type: "number", describe: "also -lpf: rows in each of dump0_0.csv, dump0_1.csv, …" })
    .option("quotes", {
      choices: ["doubled", "backslash"] as const,
      default: "doubled" as const,
      describe: "as in RFC 4180, or as IoTDB's tool reads texts",
    })
    .option("for-spreadsheets", {
      type: "boolean",
      default: false,
      describe: "an apostrophe before texts that a spreadsheet would run as formulas",
    })
    .option("exact", { type: "boolean", default: false, describe: "no note about formulas among the texts" })
    .option("consistency", {
      choices: ["strong", "mid", "weak"] as const,
      default: "strong" as const,
      describe: "mid and weak work without a majority of the nodes, and may miss the newest rows",
    })
    .option("timeout", {
      type: "number",
      default: 0,
      describe: "also -timeout: ms a query may take; 0: the node's default",
    })
    .option("rpc-max-frame-size", { type: "number", hidden: true }) // rows come in blocks
    .example('$0 -td out -q "SELECT ** FROM root.plant"', "a column for each series")
    .example('$0 -td out -q "SELECT * FROM root.plant.* ALIGN BY DEVICE"', "rows of each device")
    .epilogue(EPILOGUE)
    .check((flags) => {
      if ((flags.query === undefined) === (flags["sql-file"] === undefined))
        throw new Error("give either a query with -q or a file of queries with -s");
      if (!Number.isInteger(flags.timeout)) throw new Error("-timeout must be a whole number of ms");
      if (flags.exact && flags["for-spreadsheets"])
        throw new Error("--exact and --for-spreadsheets exclude each other");
      checkShared(flags);
      checkCount("-lpf", flags["lines-per-file"]);
      timeWriter(flags["time-format"], "ms", "UTC");
      return true;
    })
    .strict();
  return withHelpLast(parser).parseAsync();
}
