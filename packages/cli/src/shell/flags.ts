import { isEncoding } from "@ringtide/bulk";
import { checkPort, commandLine, SESSION_FLAGS, withHelpLast } from "@ringtide/program";

const EPILOGUE = `Formats:
  table    At a terminal, the path prefix that all columns share is printed once above the table.
  csv      RFC 4180 with a header line. Null is an empty field, and an empty string is "".
  json     One object per line. Times are ticks; integers beyond 2^53, NaN and infinities are strings.
  parquet  The result of one statement, written to the file of --output.
Row counts, durations, errors and notes (such as a read not served by the leader) go to standard error.
Exit code: 0 on success, 1 after an error, 130 after Ctrl-C, which cancels the statement.
History: ~/.ringtide_history`;

/** Parses all flags except -e, which `takeStatements` has removed. */
export function parserOf(flags: readonly string[]) {
  const parser = commandLine("start-cli.sh", flags)
    .usage(
      "$0 [-h HOST] [-p PORT] [-e SQL] [--format table|csv|json|parquet]\n\nRun SQL statements interactively, from -e, or from standard input. Without a terminal, the shell stops at the first statement that fails.",
    )
    .options(SESSION_FLAGS)
    .option("execute", { alias: "e", type: "string", describe: "run these statements and exit; can be repeated" })
    .option("format", {
      choices: ["table", "csv", "json", "parquet"] as const,
      default: "table" as const,
      describe: "output format",
    })
    .option("output", { alias: "o", type: "string", describe: "write the results to this file" })
    .option("for-spreadsheets", {
      type: "boolean",
      default: false,
      describe: "in CSV, prefix an apostrophe to strings that a spreadsheet would run as formulas",
    })
    .option("exact", {
      type: "boolean",
      default: false,
      describe: "in CSV, do not warn about strings that look like formulas",
    })
    .option("continue", { type: "boolean", default: false, describe: "continue after a failed statement" })
    .option("consistency", {
      choices: ["strong", "mid", "weak"] as const,
      describe: "read consistency (default: strong for --output and \\export, otherwise the node's)",
    })
    .option("timeout", { type: "number", default: 0, describe: "query timeout in ms, or 0 for the node's default" })
    .option("encoding", {
      type: "string",
      describe: "encoding of -e or standard input, such as gbk or latin1 (default: UTF-8)",
    })
    .option("zone", {
      type: "string",
      describe: "time zone, as an IANA name or offset (default: UTC for output, the node's for dates in SQL)",
    })
    .option("pager", {
      type: "boolean",
      default: true,
      describe: "show long results in $PAGER or less (disable with --no-pager)",
    })
    .example("$0", "open a shell on the local node")
    .example('$0 -e "SHOW DATABASES"', "run one statement")
    .example("$0 --format csv < queries.sql > answers.csv", "run a file of statements")
    .example("$0 -p 55561 --consistency weak", "read the local replicas of the node on that port")
    .epilogue(EPILOGUE)
    .check(({ port, timeout, encoding, exact, forSpreadsheets, format, output }) => {
      checkOutput(format, output);
      if (exact && forSpreadsheets) throw new Error("--exact and --for-spreadsheets are mutually exclusive");
      if (encoding !== undefined && !isEncoding(encoding))
        throw new Error(
          `--encoding: unknown encoding '${encoding}'; try utf-8, gbk, big5, shift_jis, latin1 or utf-16le`,
        );
      checkPort(port);
      if (!Number.isInteger(timeout) || timeout < 0) throw new Error("--timeout must be a whole number of ms");
      return true;
    })
    .strict();
  return withHelpLast(parser);
}

export type Flags = Awaited<ReturnType<ReturnType<typeof parserOf>["parseAsync"]>>;

function checkOutput(format: string, output: string | undefined): void {
  if (format === "parquet" && (output ?? "") === "") throw new Error("--format parquet requires --output FILE");
  if (output === "") throw new Error("--output requires a file name");
}
