import { PathPattern } from "@ringtide/common";
import { withPasswordFlag } from "@ringtide/common/node";
import { checkPort, commandLine, SESSION_FLAGS, withHelpLast } from "@ringtide/program";

const USAGE = `$0 DIR [-t PATH] [-h HOST] [-p PORT]

Export rows to Parquet files, with one Delta Lake table per database, such as DIR/root.plant. A database with more than 1,000 field names gets one table per measurement. Run the same command again to apply the changes since then. Run it on a machine of the cluster, as the user that runs the node.`;
const EPILOGUE = `For a continuous export, or one to S3 or HDFS, see 'synctool-helper.sh --help'.
Exit code: 0 on success, 1 after an error, 130 after Ctrl-C.`;
const MAX_NUMBER = 86_400;
/** A run without any failure can wait a few seconds for the cluster. */
const MIN_RETRY_SECONDS = 5;

function checkDirectory(words: readonly unknown[]): void {
  const [directory = ""] = words.map(String);
  if (words.length > 1) throw new Error("specify only one directory. To export a part of the rows, use -t PATH");
  // An unset variable in a script must not select the current directory.
  if (directory.trim() === "") throw new Error("specify the output directory");
  if (/^[a-z][a-z\d+.-]*:\/\//i.test(directory))
    throw new Error("specify a directory, not a URL. For S3 or HDFS, create a task with synctool-helper.sh");
}

function checkNumber(flag: string, value: number, least: number): void {
  if (!(Number.isInteger(value) && value >= least && value <= MAX_NUMBER))
    throw new Error(`${flag} must be an integer from ${least} to ${MAX_NUMBER}`);
}

export async function parseFlags(argv: readonly string[]) {
  const parser = commandLine("export-parquet.sh", withPasswordFlag(argv), { "parse-positional-numbers": false })
    .usage(USAGE)
    .option("path", {
      alias: "t",
      type: "string",
      default: "root",
      requiresArg: true,
      describe: "path of the series to export",
    })
    .option("archive", {
      type: "boolean",
      describe: "keep expired rows until they are exported",
    })
    .option("table-per-measurement", {
      type: "boolean",
      default: false,
      describe: "write one table for each path directly below a database. Existing tables keep their layout",
    })
    .options(SESSION_FLAGS)
    .option("keep-removed-days", {
      type: "number",
      default: 0,
      requiresArg: true,
      describe: "how long to keep replaced files. Above 0, only Delta Lake readers return the correct rows",
    })
    .option("retry-seconds", {
      type: "number",
      default: 60,
      requiresArg: true,
      describe: "how long to retry after a failure, or to wait for another export",
    })
    .example("$0 lake", "export all rows, or update an earlier export")
    .example("$0 hall -t root.plant.hall -u root", "export one path, and ask for the password")
    .epilogue(EPILOGUE)
    .check((flags) => {
      checkDirectory(flags._);
      checkPort(flags.port);
      checkNumber("--keep-removed-days", flags["keep-removed-days"], 0);
      checkNumber("--retry-seconds", flags["retry-seconds"], MIN_RETRY_SECONDS);
      return true;
    })
    .strictOptions();
  const flags = await withHelpLast(parser).parseAsync();
  return { ...flags, directory: String(flags._[0]), path: new PathPattern(flags.path.trim()).text };
}

export type Flags = Awaited<ReturnType<typeof parseFlags>>;
