import type { UsageReport } from "@ringtide/proto";
import { usageOf } from "@ringtide/session";
import type { Serving } from "../readiness.ts";

/** Reports the size of each storage group, and of the trash. The caller checks the privilege MONITOR. */
export async function usageReport({ cluster }: Serving): Promise<UsageReport> {
  if (cluster.metaState.deletions.list.length === 0) return usageOf(cluster);
  const [report, statuses] = await Promise.all([usageOf(cluster), cluster.clusterStatus()]);
  const trash = Array.from(statuses).flatMap(([node, status]) =>
    (status?.trash ?? []).map((disk) => ({ node, ...disk })),
  );
  return trash.length === 0 ? report : { ...report, trash };
}
