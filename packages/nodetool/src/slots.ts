import { type GroupsReport, operate } from "@ringtide/client";
import type { Command } from "./command.ts";
import { table } from "./table.ts";
import { leaderText, nodesText } from "./text.ts";

export const slots: Command = {
  usage: "slots",
  describe: "list the slot count, members and leader of each data group",
  run: async ({ address, access }) => {
    const report = slotsOf(await operate(address, { do: "groups" }, access));
    return { json: report, text: slotsTable(report) };
  },
};

type SlotsReport = {
  readonly groups: readonly Pick<GroupsReport["groups"][number], "group" | "members" | "leader" | "slots">[];
};

export function slotsOf({ groups }: GroupsReport): SlotsReport {
  return { groups: groups.map(({ group, members, leader, slots }) => ({ group, members, leader, slots })) };
}

export function slotsTable({ groups }: SlotsReport): string {
  const rows = table(["Group", "Slots", "Members", "Leader"]);
  for (const { group, slots, members, leader } of groups)
    rows.push([group, slots, nodesText(members), leaderText(leader)]);
  return rows.toString();
}
