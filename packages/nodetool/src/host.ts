import { type HoldersReport, operate } from "@ringtide/client";
import type { Answer, Call, Command } from "./command.ts";
import { slotsOf, slotsTable } from "./slots.ts";
import { textIn } from "./values.ts";

export const host: Command = {
  usage: "host",
  describe: "show which nodes store a path; without a path, list the data groups of the contacted node",
  options: {
    path: { type: "string", describe: "device, series or path prefix (also -p after the command)" },
    "storage-group": { type: "string", describe: "database (also -sg)" },
    all: { alias: "a", type: "boolean", default: false, describe: "without a path, list the data groups of all nodes" },
  },
  run: async (call) => {
    const { address, access, args } = call;
    const path = textIn(args, "path") ?? textIn(args, "storageGroup");
    if (path === undefined) return groupsOfNode(call);
    const report = await operate(address, { do: "holders", path }, access);
    return { json: report, text: holdersText(path, report) };
  },
};

async function groupsOfNode({ address, access, args }: Call): Promise<Answer> {
  const { groups } = slotsOf(await operate(address, { do: "groups" }, access));
  if (args["all"] === true) return { json: { groups }, text: slotsTable({ groups }) };
  const { node } = await operate(address, { do: "logs" }, access);
  const own = { node, groups: groups.filter(({ members }) => members.includes(node)) };
  return { json: own, text: `node ${node}\n${slotsTable(own)}` };
}

export function holdersText(path: string, report: HoldersReport): string {
  const { device, slot, storageGroup } = report;
  const group = storageGroup === undefined ? "not in a database yet" : `database ${storageGroup}`;
  const head =
    device === undefined
      ? `the devices of ${path} are spread over all data groups (${group})`
      : `device ${device} is in slot ${slot} (${group})`;
  return `${head}\n${slotsTable(report)}`;
}
