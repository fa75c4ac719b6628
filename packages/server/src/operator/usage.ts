import type { UsageReport } from "@ringtide/proto";
import { usageOf } from "@ringtide/session";
import type { Serving } from "../readiness.ts";

/** Reports the size of each storage group. The caller checks the privilege MONITOR. */
export function usageReport({ cluster }: Serving): Promise<UsageReport> {
  return usageOf(cluster);
}
