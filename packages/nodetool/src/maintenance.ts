import { operate } from "@ringtide/client";
import { durationText, RingtideError } from "@ringtide/common";
import type { Command } from "./command.ts";
import { durationMsIn, numberIn } from "./values.ts";

export const maintenance: Command = {
  usage: "maintenance <node>",
  describe: "keep the replicas of a node in place while it is down for planned work",
  options: {
    for: { type: "string", requiresArg: true, conflicts: "end", describe: "how long, such as 30m, 2h or 1d" },
    end: { type: "boolean", describe: "end the node's maintenance or probation" },
  },
  run: async ({ address, access, args }) => {
    const node = numberIn(args, "node");
    if (args["end"] === true) {
      const report = await operate(address, { do: "maintenance", node }, access);
      return {
        json: report,
        text: `node ${node} ${report.changed ? "is no longer" : "was not"} in maintenance or on probation`,
      };
    }
    if (args["for"] === undefined)
      throw new RingtideError("CONFIG_INVALID_VALUE", "expected a duration, such as --for 2h, or --end");
    const forMs = Math.ceil(durationMsIn(args, "for"));
    const report = await operate(address, { do: "maintenance", node, forMs }, access);
    const lines = [`node ${node} is in maintenance for ${durationText(forMs)}, and is not replaced if it is down`];
    if (report.wasDead) lines.push("It was already marked as dead: moves that have started will finish");
    return { json: report, text: lines.join("\n") };
  },
};
