import { RingtideError } from "@ringtide/common";
import type { UsageReport } from "@ringtide/proto";
import type { Serving } from "../readiness.ts";

/** Reports the size of each storage group. The caller checks the privilege MONITOR. */
export async function usageReport(_serving: Serving): Promise<UsageReport> {
  throw new RingtideError("UNSUPPORTED", "usage by storage group is not available");
}
