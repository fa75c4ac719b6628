import { createHash } from "node:crypto";
import type { ExportProgramsStatus, NodeStatus } from "@ringtide/cluster";
import type { Statuses } from "../readiness.ts";

export type HeardTool = ExportProgramsStatus["tools"][number];

/** A program that has contacted no node for this long is considered gone. */
const SILENT_MS = 15_000;

/** Nodes exchange only the digest of a token, never the token. */
export function digestOfToken(token: string): string {
  return createHash("sha256").update(token).digest("hex");
}

/** Returns the latest report of each SyncTool, whichever node received it. */
export function heardTools(statuses: Statuses): readonly HeardTool[] {
  const all = Array.from(statuses.values()).flatMap((status) => status?.exportPrograms?.tools ?? []);
  const newestLast = all.toSorted((a, b) => b.silentMs - a.silentMs);
  return Array.from(new Map(newestLast.map((tool) => [tool.id, tool])).values());
}

/**
 * Returns the running SyncTools in order of precedence: the active one, then the oldest. Partitioned nodes may choose
 * two. That wastes work but harms no rows, because a table accepts only one of two competing commits.
 */
export function runningTools(statuses: Statuses): readonly HeardTool[] {
  const rank = ({ role }: HeardTool) => (role === "active" ? 0 : 1);
  return heardTools(statuses)
    .filter(({ role, silentMs }) => role !== "stopped" && silentMs < SILENT_MS)
    .sort((a, b) => rank(a) - rank(b) || a.startedMs - b.startedMs || a.id - b.id);
}

/** Returns the endpoint of a node's collector, if it is running. */
export function collectorOf(status: NodeStatus | undefined): string | undefined {
  const { endpoint, silentMs = 0 } = status?.exportPrograms?.collector ?? {};
  return silentMs < SILENT_MS ? endpoint : undefined;
}
