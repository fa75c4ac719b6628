import type { OpenFilesStatus } from "@ringtide/cluster";
import { counted, durationText } from "@ringtide/common";
import type { Problem, Remark } from "@ringtide/proto";
import { onHost } from "./commands.ts";
import type { Evidence } from "./facts.ts";

/** A refusal stops being a problem after this time. */
const RECENT_MS = 5 * 60_000;
const NEAR_LIMIT = 0.8;
const ADVICE =
  "raise the node's open file limit (LimitNOFILE in the systemd unit, --ulimit nofile in Docker, or ulimit -n), and restart the node";

export function openFileProblems(evidence: Evidence): readonly Problem[] {
  return Array.from(evidence.statuses).flatMap(([node, status]) => {
    const files = status?.openFiles;
    if (files?.refusals === undefined || !hasRefusedRecently(files)) return [];
    const { count, agoMs } = files.refusals;
    return {
      problem: "open-file-limit",
      text: `node ${node} has refused ${counted(count, "connection")}, most recently ${durationText(agoMs)} ago: ${roomText(files)}`,
      advice: ADVICE,
      commands: [onHost(evidence, node, "systemctl show ringtide -p LimitNOFILE")],
    };
  });
}

export function openFileRemarks({ statuses }: Evidence): readonly Remark[] {
  return Array.from(statuses).flatMap(([node, status]) => {
    const files = status?.openFiles;
    if (files === undefined) return [];
    const texts: string[] = [];
    if (files.connections >= files.maxConnections * NEAR_LIMIT && !hasRefusedRecently(files))
      texts.push(`node ${node} may soon refuse connections: ${roomText(files)}`);
    if (files.linkedFiles > 0)
      texts.push(
        `node ${node} reopens ${counted(files.linkedFiles, "data file")} for each read because of its open file limit of ${files.limit}, which slows queries`,
      );
    return texts.map((text) => ({ remark: "open-file-limit-low", text, advice: ADVICE }));
  });
}

function hasRefusedRecently({ refusals }: OpenFilesStatus): boolean {
  return refusals !== undefined && refusals.agoMs < RECENT_MS;
}

function roomText({ limit, maxConnections, connections }: OpenFilesStatus): string {
  return `its open file limit of ${limit} leaves room for ${maxConnections} client connections, and ${connections} are open`;
}
