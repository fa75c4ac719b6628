import type { Remark } from "@ringtide/proto";
import type { Evidence } from "./facts.ts";

/** Reports deletions that may not be undoable for all of `undo_hours`. No live data is at risk, so these are remarks. */
export function trashRemarks({ statuses, evictedUntilMs = 0, nowMs }: Evidence): readonly Remark[] {
  const remarks: Remark[] = [];
  if (evictedUntilMs > nowMs)
    remarks.push({
      remark: "deletions-evicted",
      text: "a user has filled their share of the list of deletions, so some of that user's deletions cannot be undone",
      advice: "delete with fewer statements, or use a TTL. SHOW DELETIONS lists the statements and their users",
    });
  for (const [node, status] of statuses) {
    if (status?.trashLoss === undefined) continue;
    const { number, reason } = status.trashLoss;
    remarks.push({
      remark: "trash-lost",
      text: `node ${node} has not kept all rows of deletion ${number}, and possibly of earlier ones: ${reason}`,
      advice: "other nodes may have a copy. SHOW DELETIONS shows which deletions can still be undone",
    });
  }
  return remarks;
}
