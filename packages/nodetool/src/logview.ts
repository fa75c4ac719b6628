import { type LogsReport, operate } from "@ringtide/client";
import { bytesText } from "@ringtide/common";
import type { Command } from "./command.ts";
import { table } from "./table.ts";
import { leaderText, nodesText } from "./text.ts";

export const logview: Command = {
  usage: "logview",
  isForOneNode: true,
  describe: "show the Raft log positions of each replica on the contacted node",
  options: { detail: { alias: "d", type: "boolean", default: false, describe: "add votes, members and followers" } },
  run: async ({ address, access, args }) => {
    const report = await operate(address, { do: "logs" }, access);
    return { json: report, text: args["detail"] === true ? logDetails(report) : logsTable(report) };
  },
};

const headOf = ({ node, logBytes }: LogsReport) => `node ${node}, ${bytesText(logBytes)} of log`;

export function logsTable(report: LogsReport): string {
  const rows = table(["Group", "Role", "Term", "First", "Last", "Commit", "Applied"]);
  for (const { group, role, term, firstIndex, lastIndex, commitIndex, appliedIndex } of report.groups)
    rows.push([group, role, term, firstIndex, lastIndex, commitIndex, appliedIndex]);
  return `${headOf(report)}\n${rows.toString()}`;
}

/** Formats one paragraph per group. */
export function logDetails(report: LogsReport): string {
  const paragraphs = report.groups.map((log) => {
    const { group, role, leader, term, vote, voters, learners, followers } = log;
    const facts: [string, string | number][] = [
      ["role", `${role}${log.isQuiet ? ", quiet" : ""}`],
      ["leader", leaderText(leader)],
      ["term", `${term}, vote for ${leaderText(vote)}`],
      ["entries", `${log.firstIndex} to ${log.lastIndex}, on disk to ${log.durableIndex}`],
      ["committed", log.commitIndex],
      ["applied", log.appliedIndex],
      ["checkpoint", log.checkpointIndex],
      ["in memory", `from ${log.memoryFirstIndex}, ${bytesText(log.memoryBytes)}`],
      ["voters", nodesText(voters)],
      ["learners", nodesText(learners)],
      ...followers.map(({ node, matchIndex, state }): [string, string] => [
        `node ${node}`,
        `has ${matchIndex}, ${state}`,
      ]),
    ];
    return [group, ...facts.map(([name, value]) => `  ${name.padEnd(11)} ${value}`)].join("\n");
  });
  return [headOf(report), ...paragraphs].join("\n\n");
}
