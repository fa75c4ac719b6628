import { type ForceReport, operate } from "@ringtide/client";
import { RingtideError } from "@ringtide/common";
import type { Answer, Arguments, Call, Command } from "./command.ts";
import { countText, nodesText } from "./text.ts";

export const forceQuorum: Command = {
  usage: "force-quorum",
  describe: "recover groups that have permanently lost their majority; without --yes, only show the effect",
  options: {
    lost: {
      type: "string",
      array: true,
      describe: "the ids of the lost nodes, such as 1,2 (default: the silent members)",
    },
    "accept-loss": { type: "boolean", default: false, describe: "recreate groups without a surviving replica, empty" },
    yes: { type: "boolean", default: false, describe: "proceed, even though rows may be lost" },
  },
  run: async ({ address, access, args }: Call): Promise<Answer> => {
    const isTrial = args["yes"] !== true;
    const lost = lostIn(args);
    const acceptsLoss = args["acceptLoss"] === true;
    const command = { do: "forceQuorum", ...(lost && { lost }), ...(acceptsLoss && { acceptsLoss }) } as const;
    const report = await operate(address, { ...command, isTrial }, access);
    return {
      json: { isDone: !isTrial, ...report },
      text: forceText(report, isTrial),
      isBad: isTrial && hasEffect(report),
    };
  },
};

function lostIn(args: Arguments): readonly number[] | undefined {
  const words = args["lost"] as readonly string[] | undefined;
  if (words === undefined) return undefined;
  const text = words.join(" ");
  const ids = text.trim().split(/[\s,]+/);
  if (ids.every((id) => /^[1-9]\d*$/.test(id))) return ids.map(Number);
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `invalid --lost '${text}': expected node ids from nodetool status, such as 1,2`,
  );
}

/** Scripts take exit code 1 of a dry run to mean that the same command with --yes would change something. */
function hasEffect({ groups, fenced = [], withoutSurvivor = [] }: ForceReport): boolean {
  return groups.length + fenced.length > 0 || withoutSurvivor.some(({ isRecreated }) => isRecreated);
}

function hasFindings({ groups, fenced = [], withoutSurvivor = [] }: ForceReport): boolean {
  return groups.length + fenced.length + withoutSurvivor.length > 0;
}

function named(nodes: readonly number[]): string {
  return `${nodes.length === 1 ? "node" : "nodes"} ${nodesText(nodes)}`;
}

export function forceText(report: ForceReport, isTrial: boolean): string {
  if (!hasFindings(report)) return "every group can elect a leader: there is nothing to force";
  const { senders = [] } = report;
  const lines = [...majorityLines(report), ...survivorLines(report, isTrial), ...fenceLines(report, isTrial)];
  if (senders.length > 0)
    lines.push(
      `Rows synced from ${senders.join(", ")} may be lost: at each source, check with start-sync-client.sh --verify, and send missing rows with --resend PATH`,
    );
  return [...lines, ...closingLines(report, isTrial)].join("\n");
}

function majorityLines({ groups }: ForceReport): readonly string[] {
  if (groups.length === 0) return [];
  return [
    `${countText(groups.length, "group")} without a majority:`,
    ...groups.map(({ group, node, lastIndex, lost }) => {
      const others = lost.filter((id) => id !== node);
      const stale = lost.includes(node) ? ", whose log lacks later entries" : "";
      const without = others.length === 0 ? "" : `, without nodes ${nodesText(others)}`;
      return `  ${group} continues from entry ${lastIndex} of node ${node}${stale}${without}`;
    }),
  ];
}

function survivorLines({ withoutSurvivor = [], fenced = [] }: ForceReport, isTrial: boolean): readonly string[] {
  if (withoutSurvivor.length === 0) return [];
  const lines = withoutSurvivor.map(({ group, members, slots, isRecreated }) => {
    const ranges = slots.map(({ first, last }) => `${first}-${last}`).join(", ");
    const outcome = isRecreated ? `${isTrial ? "will be" : "was"} recreated empty` : "stays unavailable";
    return `  ${group} (slots ${ranges}, on ${named(members)}) ${outcome}`;
  });
  if (withoutSurvivor.some(({ members, isRecreated }) => !isRecreated && members.every((id) => fenced.includes(id))))
    lines.push("A fenced node cannot rejoin, so the rows of a group whose nodes are all fenced never come back.");
  if (withoutSurvivor.some(({ isRecreated }) => !isRecreated))
    lines.push(
      "To give up all rows of such a group and recreate it empty, name its nodes in --lost and add --accept-loss.",
    );
  return [`${countText(withoutSurvivor.length, "group")} without a surviving replica:`, ...lines];
}

function fenceLines({ fenced = [], withoutFence = [] }: ForceReport, isTrial: boolean): readonly string[] {
  if (fenced.length === 0) return [];
  return [
    `${isTrial ? "To be fenced" : "Fenced"} permanently: ${named(fenced)}. A fenced node stops when it reaches a survivor, and keeps its files.`,
    ...withoutFence.map(
      (node) =>
        `Node ${node} cannot store the fence, because it does not respond. It may still accept the lost nodes, so keep them switched off.`,
    ),
  ];
}

function closingLines(report: ForceReport, isTrial: boolean): readonly string[] {
  const { fenced = [], withoutSurvivor = [] } = report;
  const needsAcceptLoss = withoutSurvivor.some(
    ({ members, isRecreated }) => isRecreated || members.every((id) => fenced.includes(id)),
  );
  if (!hasEffect(report)) return ["Nothing was changed."];
  if (fenced.length === 0 && report.silent.length === 0 && !needsAcceptLoss)
    return isTrial
      ? [
          "Rows of the missing entries will be lost permanently, even if they were acknowledged.",
          "All nodes respond, and none has those entries. To continue, run: nodetool.sh force-quorum --yes",
        ]
      : ["done"];
  if (!isTrial)
    return [
      `done. Never start ${fenced.length === 0 ? "a lost node" : `nodes ${nodesText(fenced)}`} again with the old data directory: replace or remove each one`,
    ];
  const lostFlag = fenced.length === 0 ? "" : ` --lost ${fenced.join(",")}`;
  return [
    "Rows that only the lost nodes had will be lost permanently, even if they were acknowledged.",
    `If you can restart a lost node, do that instead. Otherwise run: nodetool.sh force-quorum --yes${lostFlag}${needsAcceptLoss ? " --accept-loss" : ""}`,
  ];
}
