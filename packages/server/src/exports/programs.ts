import { createHash } from "node:crypto";
import type { ExportProgramsStatus, NodeStatus } from "@ringtide/cluster";
import type { Statuses } from "../readiness.ts";

export type HeardTool = ExportProgramsStatus["tools"][number];

/** A program that no node has heard for this long is gone. */
const SILENT_MS = 15_000;

/** Nodes tell each other only this of a token. */
export function digestOfToken(token: string): string {
  return createHash("sha256").update(token).digest("hex");
}

/** What each SyncTool has said last, at whichever node. */
export function heardTools(statuses: Statuses): readonly HeardTool[] {
  const all = Array.from(statuses.values()).flatMap((status) => status?.exportPrograms?.tools ?? []);
  const newestLast = all.toSorted((a, b) => b.silentMs - a.silentMs);
  return Array.from(new Map(newestLast.map((tool) => [tool.id, tool])).values());
}

/**
 * The SyncTools that run, the one that is to work first: who works goes on, else the oldest begins. Nodes that do not reach
 * each other may choose two. That costs work, and no rows: of two commits, a table takes one.
 */
export function runningTools(statuses: Statuses): readonly HeardTool[] {
  const rank = ({ role }: HeardTool) => (role === "active" ? 0 : 1);
  return heardTools(statuses)
    .filter(({ role, silentMs }) => role !== "stopped" && silentMs < SILENT_MS)
    .sort((a, b) => rank(a) - rank(b) || a.startedMs - b.startedMs || a.id - b.id);
}

/** The endpoint of the collector that runs beside a node. */
export function collectorOf(status: NodeStatus | undefined): string | undefined {
  const { endpoint, silentMs = 0 } = status?.exportPrograms?.collector ?? {};
  return silentMs < SILENT_MS ? endpoint : undefined;
}
