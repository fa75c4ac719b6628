import { type ForceReport, operate } from "@ringtide/client";
import type { Answer, Call, Command } from "./command.ts";
import { countText, nodesText } from "./text.ts";

export const forceQuorum: Command = {
  usage: "force-quorum",
  describe: "recover groups that have permanently lost their majority; without --yes, only show the effect",
  options: { yes: { type: "boolean", default: false, describe: "proceed, even though rows may be lost" } },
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
      `  ${group} continues from entry ${lastIndex} of node ${node}, without nodes ${nodesText(lost)}`,
  );
  const what = `${countText(groups.length, "group")} without a majority:`;
  const sent =
    senders.length === 0
      ? []
      : [
          `Rows synced from ${senders.join(", ")} may be lost: at each source, check with start-sync-client.sh --verify, and send missing rows with --resend PATH`,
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
    "Rows that only the lost nodes had will be lost permanently, even if they were acknowledged.",
    ...sent,
    "If you can restart a lost node, do that instead. Otherwise run: nodetool.sh force-quorum --yes",
  ].join("\n");
}
