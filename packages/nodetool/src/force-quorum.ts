import { type ForceReport, operate } from "@ringtide/client";
import type { Answer, Call, Command } from "./command.ts";
import { countText, nodesText } from "./text.ts";

export const forceQuorum: Command = {
  usage: "force-quorum",
  describe:
    "let groups that have lost their majority for good go on with what is left; first only says what that means",
  options: { yes: { type: "boolean", default: false, describe: "do it" } },
  run: async ({ address, access, args }: Call): Promise<Answer> => {
    const isTrial = args["yes"] !== true;
    const report = await operate<ForceReport>(address, { do: "forceQuorum", isTrial }, access);
    return {
      json: { isDone: !isTrial, ...report },
      text: forceText(report, isTrial),
      isBad: isTrial && report.groups.length > 0,
    };
  },
};

function forceText({ silent, groups, senders = [] }: ForceReport, isTrial: boolean): string {
  if (groups.length === 0) return "every group can elect a leader: there is nothing to force";
  const lines = groups.map(
    ({ group, node, lastIndex, lost }) =>
      `  ${group} goes on with entry ${lastIndex} of node ${node}, without nodes ${nodesText(lost)}`,
  );
  const what = `${countText(groups.length, "group")} without a majority:`;
  const sent =
    senders.length === 0
      ? []
      : [
          `Rows that came from ${senders.join(", ")} may be gone: have each compare with start-sync-client.sh --verify, and send what is missing with --resend PATH`,
        ];
  if (!isTrial)
    return [
      what,
      ...lines,
      ...sent,
      `done. Never start ${silent.length === 0 ? "a lost node" : `nodes ${nodesText(silent)}`} again with the old data directory: replace or remove each one`,
    ].join("\n");
  return [
    what,
    ...lines,
    "Rows that only the lost nodes had will be gone for good, also if they were acknowledged.",
    ...sent,
    "If a lost node can be started again, do that instead. Else: nodetool.sh force-quorum --yes",
  ].join("\n");
}
