import { shellQuoted } from "@ringtide/common/node";
import type { CopyReport, Problem, SourceReport } from "@ringtide/proto";
import { nodetool } from "./commands.ts";
import type { Evidence } from "./facts.ts";
import { syncReport } from "./sync.ts";

const DAY_SECONDS = 86_400;
/** Network links can be down for days, for reasons that the operator already knows. */
const STILL_DAYS = 7;

export function syncProblems(evidence: Evidence): readonly Problem[] {
  const { copies, troubles, sources } = syncReport(evidence);
  return [
    ...troubles.map(({ node, centre, code, text }) => ({
      problem: "sender-fails",
      text: `the sync client on node ${node} cannot send to ${centre}: ${code}: ${text}`,
      advice: "fix the cause; the sync client retries automatically",
      commands: [nodetool(evidence, "sync")],
    })),
    ...copies.flatMap((copy) => [...stillProblems(copy, evidence), ...lossProblems(copy, evidence)]),
    ...sources.flatMap((source) => silentSource(source, evidence)),
  ];
}

function stillProblems(
  { name, state, secondsBehind = 0, secondsWaiting = 0 }: CopyReport,
  evidence: Evidence,
): readonly Problem[] {
  const stillSeconds = state === "sends" || state === "complete" ? 0 : secondsBehind;
  const days = Math.floor(Math.max(stillSeconds, secondsWaiting) / DAY_SECONDS);
  if (days < STILL_DAYS) return [];
  const isAbandoned = secondsWaiting >= STILL_DAYS * DAY_SECONDS;
  const text = isAbandoned
    ? `no sync client has requested the pending rows for ${name} in ${days} days`
    : `sync target ${name} last caught up with this cluster ${days} days ago`;
  return [
    {
      problem: "copy-stands-still",
      text: `${text}. Deletions and expired rows occupy disk space until it catches up`,
      advice: `${adviceFor(name, state, isAbandoned)}. If it is no longer needed, run: nodetool sync --forget ${name}`,
      commands: [nodetool(evidence, state === "paused" ? `sync --resume ${shellQuoted(name)}` : "sync")],
    },
  ];
}

function adviceFor(name: string, state: CopyReport["state"], isAbandoned: boolean): string {
  if (state === "paused") return `it is paused; resume it with nodetool sync --resume ${name}`;
  if (isAbandoned) return "run start-sync-client.sh on each node";
  return "check the logs of its sync clients (start-sync-client.sh) and the network link";
}

function lossProblems({ name, lost, missesDeletions, refused }: CopyReport, evidence: Evidence): readonly Problem[] {
  const problems: Problem[] = [];
  const acknowledge = `To acknowledge the loss, run: nodetool sync --acknowledge ${name}`;
  const commands = [nodetool(evidence, "sync"), nodetool(evidence, `sync --acknowledge ${shellQuoted(name)}`)];
  if (lost !== undefined)
    problems.push({
      problem: "copy-lost-rows",
      text: `points from ${lost.from} to ${lost.to} expired before ${name} received them, because the disk was filling up`,
      advice: `add disk space to the nodes, or bandwidth to the network link. ${acknowledge}`,
      commands,
    });
  if (missesDeletions)
    problems.push({
      problem: "copy-lost-deletions",
      text: `too many deletions were pending for ${name}, and some were dropped: it may still have rows that were deleted here`,
      advice: `compare both clusters with start-sync-client.sh --verify. ${acknowledge}`,
      commands,
    });
  if (refused.count > 0)
    problems.push({
      problem: "copy-refused-rows",
      text: `${name} rejected rows of ${refused.count} series, such as ${refused.newest[0]?.path ?? "those that nodetool sync lists"}`,
      advice: "nodetool sync shows the reason. After fixing it, run: start-sync-client.sh --resend PATH",
      commands: [nodetool(evidence, "sync")],
    });
  return problems;
}

function silentSource({ clusterName, id, secondsSilent = 0 }: SourceReport, evidence: Evidence): readonly Problem[] {
  const days = Math.floor(secondsSilent / DAY_SECONDS);
  if (days < STILL_DAYS) return [];
  return [
    {
      problem: "source-silent",
      text: `${clusterName} has sent nothing for ${days} days`,
      advice: `check its sync clients and the network link. If it no longer syncs to this cluster, run: nodetool sync --forget ${id}`,
      commands: [nodetool(evidence, "sync")],
    },
  ];
}
