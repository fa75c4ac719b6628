import { type GroupsReport, operate } from "@ringtide/client";
import { bytesText } from "@ringtide/common";
import type { Command } from "./command.ts";
import { table } from "./table.ts";
import { leaderText, nodesText } from "./text.ts";

export const groups: Command = {
  usage: "groups",
  describe: "list the data groups with preferred leader (Home), leader, members, size and pending moves",
  run: async ({ address, access }) => {
    const report = await operate(address, { do: "groups" }, access);
    return { json: report, text: groupsTable(report) };
  },
};

export function groupsTable(report: GroupsReport): string {
  const rows = table(["Group", "Home", "Leader", "Members", "Moves to", "Slots", "Size"]);
  for (const { group, home, leader, members, wanted, slots, bytes } of report.groups)
    rows.push([group, home, leaderText(leader), nodesText(members), wanted?.join(", ") ?? "", slots, bytesText(bytes)]);
  return rows.toString();
}
