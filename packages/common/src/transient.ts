import type { ErrorCode, RingtideError } from "./errors.ts";

/** Refusals that do not judge the input or the data, but still recur until the caller changes the call. */
const REFUSALS: ReadonlySet<ErrorCode> = new Set([
  "UNAUTHENTICATED",
  "NO_PERMISSION",
  "STATEMENT_UNKNOWN",
  "NODE_UNKNOWN",
  "NOT_A_VOTER",
  "CLUSTER_TOO_SMALL",
  "BORDER_UNKNOWN",
  "SOURCE_MISMATCH",
  "REPLICA_UNFIT",
  "LOSS_REFUSED",
  "EXPORT_REFUSED",
  "EXPORT_NOT_FOUND",
  "BACKUP_REFUSED",
  "BACKUP_DAMAGED",
]);

/** Recognizes `upgradeRequired` without its details, which released nodes and the protocol counters do not have. */
const UNTIL_UPGRADED = /\b(?:once|until|before) all nodes (?:have|run)\b/;

/**
 * True if the same call may succeed later, so that a sender should keep its data. This is wider than `retryable`: a
 * full disk or a read-only cluster waits for an operator. A failure of the cluster counts as transient unless it is
 * listed here, because a sender that repeats in vain loses less than one that drops its data.
 */
export function isTransient({ code, spec, message, details }: RingtideError): boolean {
  if (code === "UNSUPPORTED") return details["feature"] !== undefined || UNTIL_UPGRADED.test(message);
  return spec.judges === undefined && !REFUSALS.has(code);
}
