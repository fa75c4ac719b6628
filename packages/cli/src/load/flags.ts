import { ACTIONS } from "@ringtide/bulk/load";
import { withPasswordFlag } from "@ringtide/common/node";
import { checkCount, checkPort, commandLine, SESSION_FLAGS, withHelpLast } from "@ringtide/program";

const TIME_ENCODERS = ["TS_2DIFF", "PLAIN", "REGULAR", "RLE", "GORILLA", "ZIGZAG", "CHIMP", "SPRINTZ", "RLBE"] as const;
/** IoTDB's two-letter flags, which yargs would read as two flags. */
const LONG_NAMES: Readonly<Record<string, string>> = {
  "-os": "--on-success",
  "-of": "--on-fail",
  "-sd": "--success-dir",
  "-fd": "--fail-dir",
  "-tn": "--thread-num",
  "-tp": "--timestamp-precision",
};
const USAGE = `$0 [-h HOST] [-p PORT] FILE|DIR…

Load TsFiles of Apache IoTDB 0.12 to 2.x, or a whole data directory including its deletions, into a running cluster. Run FLUSH in IoTDB and stop it first. To resume an interrupted load, run the same command again.`;
const EPILOGUE = `Exit code: 0 if everything was loaded, 1 if data was skipped or the load failed, 130 after Ctrl-C.
The flags of IoTDB's script are also accepted: -s or -f for the path, -os, -sd, -of, -fd, -tp, --sgLevel.`;

export function parseFlags(argv: readonly string[]) {
  // IoTDB's path flags are dropped, so that their values become positional arguments and can be repeated.
  const words = withPasswordFlag(argv)
    .filter((word) => !["-s", "-f", "--source"].includes(word))
    .map((word) => LONG_NAMES[word] ?? word.replace(/^--[a-z_]+/, dashed));
  const parser = commandLine("load-tsfile.sh", words, { "parse-positional-numbers": false })
    .usage(USAGE)
    .options(SESSION_FLAGS)
    .option("source", { alias: ["s", "f"], type: "string", describe: "file or directory; same as FILE|DIR" })
    .option("recover", { type: "boolean", default: false, describe: "salvage unsealed and damaged files" })
    .option("timestamp-precision", {
      choices: ["ms", "us", "ns"] as const,
      describe: "timestamp precision of the files (default: from the data directory, else ms)",
    })
    .option("release", { type: "string", describe: "IoTDB release, such as 0.12 (default: from the data directory)" })
    .option("database", { type: "string", describe: "database for tables (default: from the data directory)" })
    .option("sg-level", { type: "number", describe: "create databases at this level: 1 is root.a, 2 is root.a.b" })
    .option("time-encoder", { choices: TIME_ENCODERS, default: TIME_ENCODERS[0], describe: "IoTDB's time_encoder" })
    .option("progress", { type: "string", default: "load-tsfile.json", describe: "resume file" })
    .option("on-success", { choices: ACTIONS, default: ACTIONS[0], describe: "action for loaded files" })
    .option("success-dir", { type: "string", default: "success", describe: "target of --on-success mv or cp" })
    .option("on-fail", { choices: ACTIONS, default: ACTIONS[0], describe: "action for the other files" })
    .option("fail-dir", { type: "string", default: "fail", describe: "target of --on-fail mv or cp" })
    .option("thread-num", { type: "number", hidden: true }) // ignored: files are loaded in order
    .option("verify", { type: "boolean", hidden: true }) // ignored: types are always checked
    .example("$0 /opt/iotdb/data", "load a whole IoTDB data directory")
    .example("$0 --database plant cars.tsfile", "load the tables of one file below root.plant")
    .epilogue(EPILOGUE)
    .check(({ port, onFail, release, sgLevel, source, _: paths }) => {
      if (source === undefined && paths.length === 0) throw new Error("specify a TsFile or a directory");
      if (onFail === "delete") throw new Error("--on-fail delete would destroy rows that were not loaded: use mv");
      if (release !== undefined && !/^\d+\.\d+/.test(String(release)))
        throw new Error("--release must be a version such as 0.12 or 1.3.2");
      checkPort(port);
      checkCount("--sg-level", sgLevel);
      return true;
    })
    .strictOptions();
  return withHelpLast(parser).parseAsync();
}

export type Flags = Awaited<ReturnType<typeof parseFlags>>;

/** Converts a long flag from IoTDB's spelling (underscores) to ours (dashes). */
function dashed(flag: string): string {
  return flag.replaceAll("_", "-");
}
