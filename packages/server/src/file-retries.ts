import type { Ports } from "@ringtide/cluster";
import type { RetriedOperation } from "@ringtide/common/node";

/** Logs and counts the file operations that had to wait for another program, such as a virus scanner. */
export function reportRetries({
  logger,
  metrics,
}: Pick<Ports, "logger" | "metrics">): (retried: RetriedOperation) => void {
  const count = metrics.counter({
    name: "ringtide_disk_retries_total",
    help: "Retries because another program held a file (Windows)",
  });
  return (retried) => {
    count.add(retried.retries);
    logger.warn("another program had a file open; exclude the data directories from virus scans", { ...retried });
  };
}
