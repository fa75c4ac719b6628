import type { Command } from "./command.ts";
import { textIn } from "./values.ts";

export const inspect: Command = {
  usage: "inspect <path>",
  describe: "show and check a data file, a directory of data files, or a log directory (offline)",
  run: async ({ args, isJson }) => {
    // Imported on demand: the other commands do not need the packages that read data files.
    const { inspectPath } = await import("./inspected-files.ts");
    return inspectPath(textIn(args, "path") ?? "", isJson);
  },
};
