import { type LeaderSitesReport, operate } from "@ringtide/client";
import { listed, RingtideError } from "@ringtide/common";
import type { Command } from "./command.ts";

const NAMED_GROUPS = 10;

export const leaderSites: Command = {
  usage: "leader-sites [sites]",
  describe: "show or set the sites whose nodes lead the groups, such as east,west",
  options: {
    all: { type: "boolean", describe: "let the nodes of all sites lead" },
  },
  run: async ({ address, access, args }) => {
    // Names after a space follow the command's own name in the remaining arguments.
    const words = [args["sites"] ?? "", ...(args["_"] as readonly unknown[]).slice(1)];
    const sites = words.join(" ").match(/[^\s,]+/g) ?? [];
    const isAll = args["all"] === true;
    if (isAll && sites.length > 0)
      throw new RingtideError("CONFIG_INVALID_VALUE", "name either sites or --all, not both");
    const report =
      isAll || sites.length > 0
        ? await operate(address, { do: "setLeaderSites", sites }, access)
        : await operate(address, { do: "leaderSites" }, access);
    return { json: report, text: leaderSitesText(report) };
  },
};

function leaderSitesText({ sites, nodes, groupsElsewhere }: LeaderSitesReport): string {
  if (sites.length === 0) return "no leader sites are set: all nodes may lead";
  const text = `leader sites: ${sites.join(", ")} (nodes: ${nodes.join(", ") || "none"})`;
  if (groupsElsewhere.length === 0) return text;
  return `${text}\nthese groups have no replica there, and are led elsewhere: ${listed(groupsElsewhere, NAMED_GROUPS)}`;
}
