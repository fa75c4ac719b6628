import { isEncoding } from "@ringtide/bulk";
import { checkPort, commandLine, SESSION_FLAGS, withHelpLast } from "@ringtide/program";

const EPILOGUE = `Formats
  table  At a terminal the path that all columns share stands once above them.
  csv    RFC 4180 with a line of names: null is an empty field, an empty text is "".
  json   One object a line: times as ticks; integers beyond 2^53, NaN and infinities as strings.
  parquet  The rows of one statement, in the file of --output.
Row counts, times, errors and notes go to standard error. A read that the leader did not serve says so.
Exit code: 0; 1 after an error; 130 after Ctrl-C, which cancels the statement.
History: ~/.ringtide_history`;

/** Parses all flags except -e, which `takeStatements` has taken out. */
export function parserOf(flags: readonly string[]) {
  const parser = commandLine("start-cli.sh", flags)
    .usage(
      "$0 [-h HOST] [-p PORT] [-e SQL] [--format table|csv|json|parquet]\n\nThe SQL shell. Without -e it reads statements from the terminal, or from standard input, and stops at the first that fails.",
    )
    .options(SESSION_FLAGS)
    .option("execute", { alias: "e", type: "string", describe: "run these statements and leave; may be repeated" })
    .option("format", {
      choices: ["table", "csv", "json", "parquet"] as const,
      default: "table" as const,
      describe: "how rows are printed",
    })
    .option("output", { alias: "o", type: "string", describe: "the file that gets the rows, in any format" })
    .option("for-spreadsheets", {
      type: "boolean",
      default: false,
      describe: "csv: an apostrophe before texts that a spreadsheet would run as formulas",
    })
    .option("exact", {
      type: "boolean",
      default: false,
      describe: "csv: texts as they are stored, without a note about formulas among them",
    })
    .option("continue", { type: "boolean", default: false, describe: "go on after a statement that failed" })
    .option("consistency", {
      choices: ["strong", "mid", "weak"] as const,
      describe: "where reads are served; default: strong for --output and \\export, else the node's",
    })
    .option("timeout", { type: "number", default: 0, describe: "ms a query may take; 0: the node's default" })
    .option("encoding", {
      type: "string",
      describe: "how the statements of -e or standard input are written, such as gbk or latin1 (default UTF-8)",
    })
    .option("zone", {
      type: "string",
      describe: "time zone, IANA name or offset: of times shown (default UTC) and of dates in SQL (the node's)",
    })
    .option("pager", {
      type: "boolean",
      default: true,
      describe: "answers longer than the terminal go through $PAGER, or less; --no-pager prints them",
    })
    .example("$0", "a shell at the node on this machine")
    .example('$0 -e "SHOW STORAGE GROUP"', "one statement")
    .example("$0 --format csv < queries.sql > answers.csv", "a file of statements")
    .example("$0 -p 55561 --consistency weak", "what the node on that port has itself")
    .epilogue(EPILOGUE)
    .check(({ port, timeout, encoding, exact, forSpreadsheets, format, output }) => {
      checkOutput(format, output);
      if (exact && forSpreadsheets) throw new Error("--exact and --for-spreadsheets exclude each other");
      if (encoding !== undefined && !isEncoding(encoding))
        throw new Error(`--encoding: '${encoding}' is not known; try utf-8, gbk, big5, shift_jis, latin1 or utf-16le`);
      checkPort(port);
      if (!Number.isInteger(timeout) || timeout < 0) throw new Error("--timeout must be a whole number of ms");
      return true;
    })
    .strict();
  return withHelpLast(parser);
}

export type Flags = Awaited<ReturnType<ReturnType<typeof parserOf>["parseAsync"]>>;

function checkOutput(format: string, output: string | undefined): void {
  if (format === "parquet" && (output ?? "") === "") throw new Error("--format parquet needs a file: --output FILE");
  if (output === "") throw new Error("--output needs the name of a file");
}
