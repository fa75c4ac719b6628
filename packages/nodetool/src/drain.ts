import { type DrainReport, operate } from "@ringtide/client";
import type { Command } from "./command.ts";

export const drain: Command = {
  usage: "drain",
  isForOneNode: true,
  describe: "move all leadership away from the contacted node, for example before maintenance",
  options: { end: { type: "boolean", default: false, describe: "allow the node to lead groups again" } },
  run: async ({ address, access, args }) => {
    const isEnd = args["end"] === true;
    const report = await operate(address, { do: isEnd ? "undrain" : "drain" }, access);
    return { json: report, text: isEnd ? `node ${report.node} can lead groups again` : drainText(report) };
  },
};

export function drainText({ node, leads }: DrainReport): string {
  const until = "It accepts no leadership until nodetool drain --end or its next start";
  if (leads.length === 0) return `node ${node} no longer leads any group. ${until}`;
  return `node ${node} still leads ${leads.join(", ")}: no other node can take over. ${until}`;
}
