import { basename } from "node:path";
import { createInterface } from "node:readline/promises";
import { type LossReport, type LostRows, operate } from "@ringtide/client";
import { printable } from "@ringtide/common";
import { hasTerminal } from "@ringtide/common/node";
import type { Answer, Call } from "./command.ts";
import { table } from "./table.ts";
import { countText } from "./text.ts";

export const LOSES_OTHERS = "lose-what-other-nodes-have";

/** Reports the lost rows of a damaged data file and, if the user confirms, replaces the file with its intact rows. */
export async function acceptLoss(call: Call, path: string): Promise<Answer> {
  const file = basename(path);
  const { groups, lossId } = await ask(call, file);
  const text = lossText({ file, groups });
  const isAsked = call.args["yes"] !== true && !call.isJson && hasTerminal();
  /** The prompt has already shown `text`, so it is not repeated. */
  const answer = (isAccepted: boolean, last: string): Answer => ({
    json: { isAccepted, file, groups },
    text: isAsked ? last : `${text}\n${last}`,
    isBad: !isAccepted,
  });
  if (isAsked ? !(await agrees(text)) : call.args["yes"] !== true)
    return answer(
      false,
      `nothing was changed. To accept the loss of these rows, run: nodetool.sh repair --accept-loss ${printable(file)} --yes`,
    );
  await ask(call, file, lossId);
  return answer(true, "done: a majority of the replicas now have a new file with the remaining rows");
}

/** Polls until the request is done: nodes may have to read gigabytes and distribute the new file. */
async function ask({ address, access, args, note }: Call, file: string, lossId?: string): Promise<LossReport> {
  const losesOthers = args["loseWhatOtherNodesHave"] === true;
  const command = { do: "acceptLoss", file, losesOthers, ...(lossId !== undefined && { lossId }) } as const;
  for (;;) {
    const report = await operate(address, command, access);
    if (report.isDone) return report;
    note(lossId === undefined ? "the nodes are reading the file" : "the nodes are writing the salvaged file");
  }
}

async function agrees(text: string): Promise<boolean> {
  const input = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return (await input.question(`${text}\nDiscard these rows permanently? Type yes to confirm: `)).trim() === "yes";
  } finally {
    input.close();
  }
}

export function lossText({ file, groups }: Pick<LossReport, "file" | "groups">): string {
  return groups.map((group) => groupText(file, group)).join("\n");
}

function groupText(file: string, { group, points, wholePoints, losses, others }: LossReport["groups"][number]): string {
  const lost = points - wholePoints;
  const what = `${printable(file)} of ${group} has ${countText(points, "point")}`;
  if (lost === 0) return `${what}, and all of them can be recovered`;
  const rows = table(["Device", "Series", "From", "To", "Points"]);
  for (const { device, rows: known } of losses)
    if (known === undefined) rows.push([printable(device), "all", "unknown", "unknown", "unknown"]);
    else {
      const { measurements, from, to, points: count } = known;
      rows.push([printable(device), printable(measurements.join(", ")), from, to, count]);
    }
  return [
    `${what}, and ${lost} of them are lost:`,
    ...(losses.length > 0 ? [rows.toString()] : []),
    ...(others > 0 ? [`and ${countText(others, "more lost range")}`] : []),
    ...unnamedText(lost, losses, others),
    ...olderText(losses),
  ].join("\n");
}

/** Reports lost points that cannot be attributed to a device, because the file's device directory is lost too. */
function unnamedText(lost: number, losses: readonly LostRows[], others: number): readonly string[] {
  const named = losses.reduce((sum, { rows }) => sum + (rows?.points ?? 0), 0);
  const isExplained = named === lost || others > 0 || losses.some(({ rows }) => rows === undefined);
  return isExplained ? [] : [`the devices of ${countText(lost - named, "point")} can no longer be determined`];
}

function olderText(losses: readonly LostRows[]): readonly string[] {
  const devices = new Set(losses.flatMap(({ device, showsOlder }) => (showsOlder ? [printable(device)] : [])));
  if (devices.size === 0) return [];
  const [first, ...others] = devices;
  const names = others.length === 0 ? first : `${first} and ${countText(others.length, "other device")}`;
  return [`older values that the lost ones had overwritten will reappear in ${names}`];
}
