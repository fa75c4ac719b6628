import type { RingtideError } from "@ringtide/common";
import { Violation } from "./checks/violation.ts";
import type { Coverage } from "./coverage.ts";
import type { FaultKind } from "./faults/fault.ts";

/** Errors that may end a node's process, and the faults that justify them. */
const EXCUSES: Readonly<Record<string, { readonly faults: readonly FaultKind[]; readonly counts: string }>> = {
  DISK_IO: { faults: ["write error", "sync error"], counts: "node ended by a disk error" },
  DISK_FULL: { faults: ["disk full"], counts: "node did not start on a full disk" },
  ALREADY_FORMED: { faults: ["empty disk"], counts: "stranger refused" },
  NODE_MISMATCH: { faults: ["empty disk"], counts: "stranger refused" },
  ADDRESS_IN_USE: { faults: ["empty disk"], counts: "stranger refused" },
  NODE_REMOVED: { faults: ["node leaves", "lost disk"], counts: "removed node refused" },
};

/** Errors with which members may refuse a joining node, and the faults that justify them. */
const JOIN_REFUSALS: Readonly<Record<string, readonly FaultKind[]>> = {
  ADDRESS_IN_USE: ["stale host names", "swapped addresses"],
  DISK_FULL: ["disk full in a transfer"],
};

/** Whether the cluster had a reason not to admit a node for a while. */
export function mayRefuseJoin(error: RingtideError, happened: ReadonlyMap<FaultKind, number>): boolean {
  return error.spec.retryable || (JOIN_REFUSALS[error.code] ?? []).some((kind) => happened.has(kind));
}

/** Checks a process that has exited on its own. That is a violation unless an injected fault justifies it. */
export function judgeEnd(
  name: string,
  error: RingtideError,
  happened: ReadonlyMap<FaultKind, number>,
  coverage: Coverage,
): void {
  const excuse = EXCUSES[error.code];
  if (excuse === undefined || !excuse.faults.some((kind) => happened.has(kind)))
    throw new Violation("no node ends without a reason", `${name}: ${error.code}: ${error.message}\n${error.stack}`);
  coverage.add(excuse.counts);
}
