import {
  type AcknowledgedSync,
  type CopyReport,
  type ForgottenSync,
  operate,
  type SourceReport,
  type SyncReport,
} from "@ringtide/client";
import { bytesText, durationText } from "@ringtide/common";
import type { Command } from "./command.ts";
import { table } from "./table.ts";

export const sync: Command = {
  usage: "sync",
  describe: "show or control sync to target clusters and from source clusters",
  options: {
    pause: {
      type: "string",
      conflicts: ["resume", "acknowledge", "forget"],
      describe: "stop sending rows to the named target",
    },
    resume: {
      type: "string",
      conflicts: ["acknowledge", "forget"],
      describe: "resume sending rows to the named target",
    },
    acknowledge: {
      type: "string",
      conflicts: "forget",
      describe: "stop reporting the expired points and deletions that the named target will never receive",
    },
    forget: { type: "string", describe: "remove the named target or source, which is no longer in use" },
  },
  run: async ({ address, access, args }) => {
    const { pause, resume, acknowledge, forget } = args;
    if (typeof acknowledge === "string") {
      const report = await operate(address, { do: "acknowledgeSync", name: acknowledge }, access);
      return { json: report, text: acknowledgedText(report) };
    }
    if (typeof forget === "string") {
      const report = await operate(address, { do: "forgetSync", name: forget }, access);
      return { json: report, text: forgottenText(report) };
    }
    const name = pause ?? resume;
    if (typeof name === "string") {
      const isPaused = pause !== undefined;
      const { changed } = await operate(address, { do: "pauseSync", name, isPaused }, access);
      return { json: { changed, isPaused }, text: pauseText(name, isPaused, changed) };
    }
    const report = await operate(address, { do: "sync" }, access);
    return { json: report, text: syncText(report) };
  },
};

function acknowledgedText({ name, lost, missesDeletions }: AcknowledgedSync): string {
  const what = [
    ...(lost === undefined ? [] : [`points from ${lost.from} to ${lost.to} that expired before they were sent`]),
    ...(missesDeletions ? ["deletions that were never sent"] : []),
  ];
  return what.length === 0
    ? `${name} has lost nothing since the last acknowledgment`
    : `acknowledged for ${name}: ${what.join(", and ")}`;
}

function forgottenText({ was, name }: ForgottenSync): string {
  return was === "copy"
    ? `${name} is no longer a sync target. A sync client that sends to it again starts from scratch`
    : `${name} is removed from the list of sources until it reconnects`;
}

function pauseText(name: string, isPaused: boolean, changed: boolean): string {
  if (!isPaused) return changed ? `sync to ${name} resumed` : `${name} was not paused`;
  const what = changed ? `${name} is paused` : `${name} was already paused`;
  return `${what}: its sync clients stop within seconds. To continue, run: nodetool sync --resume ${name}`;
}

/** The number of rejected series in the text output. The JSON has more. */
const SHOWN_REFUSALS = 5;

export function syncText({ copies, troubles, sources }: SyncReport): string {
  if (copies.length + troubles.length + sources.length === 0) return "this cluster has no sync targets or sources";
  const lines: string[] = [];
  if (copies.length > 0) {
    const rows = table(["To", "Below", "State", "Behind", "Lag", "Last contact"]);
    for (const { name, settings, state, bytesBehind, secondsBehind, secondsSilent } of copies)
      rows.push([
        name,
        settings.targetPath ?? "",
        state,
        bytesText(bytesBehind),
        secondsBehind === undefined ? "all" : secondsText(secondsBehind),
        contactText(secondsSilent),
      ]);
    lines.push(rows.toString(), ...copies.flatMap(remarks));
  }
  for (const { node, centre, code, text } of troubles)
    lines.push(`the sync client of node ${node} cannot send to ${centre}:`, `  ${code}: ${text}`);
  if (sources.length > 0) {
    const rows = table(["From", "Below", "Lag", "Last contact", "Rate"]);
    for (const source of sources) rows.push(sourceRow(source));
    lines.push(rows.toString());
  }
  return lines.join("\n");
}

function sourceRow({ clusterName, targetPath, secondsBehind, secondsSilent, bytesPerSecond }: SourceReport): string[] {
  const lag = secondsBehind === undefined ? "unknown" : secondsText(secondsBehind);
  return [clusterName, targetPath, lag, contactText(secondsSilent), `${bytesText(bytesPerSecond)}/s`];
}

function secondsText(seconds: number): string {
  return seconds === 0 ? "" : durationText(seconds * 1000);
}

function contactText(secondsSilent: number | undefined): string {
  return secondsSilent === undefined ? "unknown" : `${durationText(secondsSilent * 1000)} ago`;
}

/** Returns warnings about data that a sync target is missing. */
function remarks(copy: CopyReport): readonly string[] {
  const { name, lost, missesDeletions, refused, conflicts, heldBack, silentGroups } = copy;
  const lines: string[] = [];
  if (silentGroups.length > 0) lines.push(`${name}: no leader responds for ${silentGroups.join(", ")}`);
  if (lost !== undefined) lines.push(`${name}: points expired before they were sent:`, `  ${lost.from} to ${lost.to}`);
  if (missesDeletions) lines.push(`${name}: some deletions were never sent, because too many were pending`);
  if (lost !== undefined || missesDeletions) lines.push(`  to clear this: nodetool sync --acknowledge ${name}`);
  if (refused.count > 0) lines.push(`${name}: ${refused.count} series were refused`);
  for (const { path, reason } of refused.newest.slice(0, SHOWN_REFUSALS)) lines.push(`  ${path}: ${reason}`);
  for (const [notices, what] of [
    [conflicts, "series with conflicting properties"],
    [heldBack, "series in which a deletion was held back"],
  ] as const)
    if (notices !== undefined)
      lines.push(
        `${name}: ${what}: ${notices.count} so far, such as`,
        `  ${notices.latest.path}: ${notices.latest.reason}`,
      );
  if (heldBack !== undefined)
    lines.push("  do not repeat the statement on the target: it would also delete the rows that were written since");
  return lines;
}
