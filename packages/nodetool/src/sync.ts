import {
  type AcknowledgedSync,
  type Changed,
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
  describe: "the clusters to which this one sends its rows, and those that send theirs here",
  options: {
    pause: {
      type: "string",
      conflicts: ["resume", "acknowledge", "forget"],
      describe: "send no new rows to the cluster of that name",
    },
    resume: {
      type: "string",
      conflicts: ["acknowledge", "forget"],
      describe: "go on sending to the cluster of that name",
    },
    acknowledge: {
      type: "string",
      conflicts: "forget",
      describe: "do not show any more which expired points and deletions the cluster of that name will never get",
    },
    forget: { type: "string", describe: "give up the cluster of that name, which sends or gets no more" },
  },
  run: async ({ address, access, args }) => {
    const { pause, resume, acknowledge, forget } = args;
    if (typeof acknowledge === "string") {
      const report = await operate<AcknowledgedSync>(address, { do: "acknowledgeSync", name: acknowledge }, access);
      return { json: report, text: acknowledgedText(report) };
    }
    if (typeof forget === "string") {
      const report = await operate<ForgottenSync>(address, { do: "forgetSync", name: forget }, access);
      return { json: report, text: forgottenText(report) };
    }
    const name = pause ?? resume;
    if (typeof name === "string") {
      const isPaused = pause !== undefined;
      const { changed } = await operate<Changed>(address, { do: "pauseSync", name, isPaused }, access);
      return { json: { changed, isPaused }, text: pauseText(name, isPaused, changed) };
    }
    const report = await operate<SyncReport>(address, { do: "sync" }, access);
    return { json: report, text: syncText(report) };
  },
};

function acknowledgedText({ name, lost, missesDeletions }: AcknowledgedSync): string {
  const what = [
    ...(lost === undefined ? [] : [`points from ${lost.from} to ${lost.to} that expired before they were sent`]),
    ...(missesDeletions ? ["deletions that were never sent"] : []),
  ];
  return what.length === 0
    ? `${name} has lost nothing since the last time`
    : `no longer shown of ${name}: ${what.join(", and ")}`;
}

function forgottenText({ was, name }: ForgottenSync): string {
  return was === "copy"
    ? `${name} gets no more rows. A program that sends to it begins with all of them`
    : `${name} is forgotten, until it sends again`;
}

function pauseText(name: string, isPaused: boolean, changed: boolean): string {
  if (!isPaused) return changed ? `${name} gets rows again` : `${name} was not paused`;
  const what = changed ? `${name} is paused` : `${name} was paused already`;
  return `${what}: programs that send to it stop within seconds. nodetool sync --resume ${name} ends that`;
}

/** Refused series that a person reads. JSON has more. */
const SHOWN_REFUSALS = 5;

export function syncText({ copies, troubles, sources }: SyncReport): string {
  if (copies.length + troubles.length + sources.length === 0)
    return "no rows are sent to other clusters, and none come from there";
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
    lines.push(`the program beside node ${node} cannot send to ${centre}:`, `  ${code}: ${text}`);
  if (sources.length > 0) {
    const rows = table(["From", "Below", "Last contact", "Rate"]);
    for (const source of sources) rows.push(sourceRow(source));
    lines.push(rows.toString());
  }
  return lines.join("\n");
}

function sourceRow({ clusterName, targetPath, secondsSilent, bytesPerSecond }: SourceReport): string[] {
  return [clusterName, targetPath, contactText(secondsSilent), `${bytesText(bytesPerSecond)}/s`];
}

function secondsText(seconds: number): string {
  return seconds === 0 ? "" : durationText(seconds * 1000);
}

function contactText(secondsSilent: number | undefined): string {
  return secondsSilent === undefined ? "unknown" : `${durationText(secondsSilent * 1000)} ago`;
}

/** What a person has to know of a copy that is not whole. */
function remarks(copy: CopyReport): readonly string[] {
  const { name, lost, missesDeletions, refused, conflicts, heldBack, silentGroups } = copy;
  const lines: string[] = [];
  if (silentGroups.length > 0) lines.push(`${name}: no leader answers for ${silentGroups.join(", ")}`);
  if (lost !== undefined) lines.push(`${name}: points expired before they were sent:`, `  ${lost.from} to ${lost.to}`);
  if (missesDeletions) lines.push(`${name}: some deletions were never sent: there were too many`);
  if (lost !== undefined || missesDeletions) lines.push(`  read? nodetool sync --acknowledge ${name}`);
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
  return lines;
}
