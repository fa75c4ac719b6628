import { RingtideError } from "@ringtide/common";
import type { Command } from "./command.ts";
import { textIn } from "./values.ts";

export const log: Command = {
  usage: "log",
  describe: "print the entries in a log directory (offline)",
  options: {
    path: {
      type: "string",
      describe: "log directory: log_dir, or log/ in the first of data_dirs (also -path)",
    },
    detail: { alias: "d", type: "boolean", default: false, describe: "print each entry in full" },
  },
  run: async ({ args, isJson }) => {
    const directory = textIn(args, "path");
    if (directory === undefined)
      throw new RingtideError("CONFIG_INVALID_VALUE", "specify a log directory, for example: log -path data/log");
    // Imported on demand: the other commands do not need the packages that read a log.
    const { logLines } = await import("./log-entries.ts");
    return { lines: logLines(directory, { isDetailed: args["detail"] === true, isJson }) };
  },
};
