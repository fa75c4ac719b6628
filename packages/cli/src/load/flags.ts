import { ACTIONS } from "@ringtide/bulk/load";
import { withPasswordFlag } from "@ringtide/common/node";
import { checkCount, checkPort, commandLine, SESSION_FLAGS, withHelpLast } from "@ringtide/program";

const TIME_ENCODERS = ["TS_2DIFF", "PLAIN", "REGULAR", "RLE", "GORILLA", "ZIGZAG", "CHIMP", "SPRINTZ", "RLBE"] as const;
/** IoTDB's flags of two letters, which yargs would read as two flags. */
const LONG_NAMES: Readonly<Record<string, string>> = {
  "-os": "--on-success",
  "-of": "--on-fail",
  "-sd": "--success-dir",
  "-fd": "--fail-dir",
  "-tn": "--thread-num",
  "-tp": "--timestamp-precision",
};
const USAGE = `$0 [-h HOST] [-p PORT] FILE|DIR…

Loads TsFiles of Apache IoTDB 0.12 to 2.x into a running cluster, or a whole data folder with its deletions. Run FLUSH in IoTDB and stop it first. A load that was stopped goes on when it is started again with the same arguments.`;
const EPILOGUE = `Exit code: 0 when all is loaded; 1 when something was left out, or the load has stopped; 130 after Ctrl-C.
The flags of IoTDB's script work too: -s or -f for the path, -os, -sd, -of, -fd, -tp, --sgLevel.`;

export function parseFlags(argv: readonly string[]) {
  // The flag for a path may be repeated, as paths without it.
  const words = withPasswordFlag(argv)
    .filter((word) => !["-s", "-f", "--source"].includes(word))
    .map((word) => LONG_NAMES[word] ?? word.replace(/^--[a-z_]+/, dashed));
  const parser = commandLine("load-tsfile.sh", words, { "parse-positional-numbers": false })
    .usage(USAGE)
    .options(SESSION_FLAGS)
    .option("source", { alias: ["s", "f"], type: "string", describe: "a file or folder, as without the flag" })
    .option("recover", { type: "boolean", default: false, describe: "take what can be read of open and damaged files" })
    .option("timestamp-precision", {
      choices: ["ms", "us", "ns"] as const,
      describe: "of the times in the files (default: what the data folder says, else ms)",
    })
    .option("release", { type: "string", describe: "of IoTDB, such as 0.12 (default: what the data folder says)" })
    .option("database", { type: "string", describe: "where tables go, below root (default: as in the data folder)" })
    .option("sg-level", { type: "number", describe: "make storage groups at this level: 1 is root.a, 2 is root.a.b" })
    .option("time-encoder", { choices: TIME_ENCODERS, default: TIME_ENCODERS[0], describe: "IoTDB's time_encoder" })
    .option("progress", { type: "string", default: "load-tsfile.json", describe: "the file that notes how far it is" })
    .option("on-success", { choices: ACTIONS, default: ACTIONS[0], describe: "what becomes of files that are loaded" })
    .option("success-dir", { type: "string", default: "success", describe: "where mv and cp put them" })
    .option("on-fail", { choices: ACTIONS, default: ACTIONS[0], describe: "what becomes of the other files" })
    .option("fail-dir", { type: "string", default: "fail", describe: "where mv and cp put these" })
    .option("thread-num", { type: "number", hidden: true }) // files are loaded in their order
    .option("verify", { type: "boolean", hidden: true }) // types are always compared
    .example("$0 /opt/iotdb/data", "all that this IoTDB has")
    .example("$0 --database plant cars.tsfile", "the tables of one file, below root.plant")
    .epilogue(EPILOGUE)
    .check(({ port, onFail, release, sgLevel, source, _: paths }) => {
      if (source === undefined && paths.length === 0) throw new Error("name a TsFile or a folder");
      if (onFail === "delete") throw new Error("--on-fail delete would lose rows that are nowhere else: use mv");
      if (release !== undefined && !/^\d+\.\d+/.test(String(release)))
        throw new Error("--release is such as 0.12 or 1.3.2");
      checkPort(port);
      checkCount("--sg-level", sgLevel);
      return true;
    })
    .strictOptions();
  return withHelpLast(parser).parseAsync();
}

export type Flags = Awaited<ReturnType<typeof parseFlags>>;

/** IoTDB's long flags have underscores. */
function dashed(flag: string): string {
  return flag.replaceAll("_", "-");
}
