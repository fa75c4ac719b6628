import { fetchRing, type RingReport } from "@ringtide/client";
import type { Command } from "./command.ts";
import { table } from "./table.ts";

export const ring: Command = {
  usage: "ring",
  describe: "list the nodes in ring order, and the slots per data group",
  run: async ({ address, access }) => {
    const report = await fetchRing(address, access);
    return { json: report, text: ringTables(report) };
  },
};

export function ringTables(report: RingReport): string {
  const nodes = table(["Ring", "Node", "Address", "Meta", "Data", "Client"]);
  report.nodes.forEach((node, position) => {
    nodes.push([position + 1, node.node, node.host, node.metaPort, node.dataPort, node.clientPort]);
  });
  const groups = table(["Group", "Home", "Members", "Leader", "Slots"]);
  for (const group of report.groups) {
    const leader = group.leader === 0 ? "none" : group.leader;
    groups.push([group.group, group.header, group.members.join(", "), leader, group.slots]);
  }
  const { name, slotCount } = report.slotStrategy;
  return `Cluster ${report.cluster.name}: ${slotCount} slots by ${name}\n${nodes.toString()}\n${groups.toString()}`;
}
