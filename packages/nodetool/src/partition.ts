import { operate, type PartitionsReport } from "@ringtide/client";
import { RingtideError } from "@ringtide/common";
import type { Command } from "./command.ts";
import { holdersText } from "./host.ts";
import { table } from "./table.ts";
import { nodesText } from "./text.ts";
import { textIn } from "./values.ts";

export const partition: Command = {
  usage: "partition",
  describe: "show the slot, data group and nodes of a device for each time partition",
  options: {
    path: { type: "string", describe: "device or series (also -p after the command)" },
    "start-time": {
      type: "string",
      describe: "time in the first partition: a timestamp or a UTC date (default: now; also -st)",
    },
    "end-time": { type: "string", describe: "time in the last partition (default: now; also -et)" },
    metadata: { alias: "m", type: "boolean", default: false, describe: "show the nodes that store the schema instead" },
  },
  run: async ({ address, access, args }) => {
    const path = textIn(args, "path");
    if (path === undefined)
      throw new RingtideError("CONFIG_INVALID_VALUE", "specify a path, for example: partition -p root.home.kitchen");
    if (args["metadata"] === true) {
      // A device's schema is always stored with its data.
      const report = await operate(address, { do: "holders", path }, access);
      return { json: report, text: holdersText(path, report) };
    }
    const from = textIn(args, "startTime");
    const to = textIn(args, "endTime");
    const range = { ...(from !== undefined && { from }), ...(to !== undefined && { to }) };
    const report = await operate(address, { do: "partitions", path, ...range }, access);
    return { json: report, text: partitionsText(report) };
  },
};

/** Partition bounds are whole seconds, so the fraction is dropped. */
const withoutFraction = (time: string) => time.replace(/\.0+(?=Z)/, "");

export function partitionsText({ device, partitions }: PartitionsReport): string {
  const rows = table(["From", "To", "Slot", "Group", "Nodes"]);
  for (const { from, to, slot, group, nodes } of partitions)
    rows.push([withoutFraction(from), withoutFraction(to), slot, group, nodesText(nodes)]);
  return `device ${device}\n${rows.toString()}`;
}
