import { operate } from "@ringtide/client";
import type { Command } from "./command.ts";
import { textIn } from "./values.ts";

export const confirmTime: Command = {
  usage: "confirm-time <date>",
  describe: "trust the clocks after a jump or a long shutdown, if they show this date (YYYY-MM-DD)",
  run: async ({ address, access, args }) => {
    const date = textIn(args, "date") ?? "";
    const report = await operate(address, { do: "confirmTime", date }, access);
    const state = report.changed ? "are now trusted: expired data will be deleted" : "were already trusted";
    return { json: report, text: `the clocks show ${new Date(report.timeMs).toISOString()}, and ${state}` };
  },
};
