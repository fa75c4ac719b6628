import type { NodeStatus } from "@ringtide/cluster";
import type { Metrics } from "@ringtide/common";

/** Metrics for each of the node's data directories. */
export class DiskMetrics {
  readonly #gauges: ReturnType<typeof gaugesIn>;

  constructor(metrics: Metrics) {
    this.#gauges = gaugesIn(metrics);
  }

  read({ disks = [], diskMove, trash = [] }: NodeStatus): void {
    const gauges = this.#gauges;
    // Clear the gauges, or they would keep a value that has become unknown.
    for (const gauge of Object.values(gauges)) gauge.clear();
    for (const { directory, freeBytes, totalBytes, level, replicas } of disks) {
      const labels = { directory };
      if (freeBytes !== null) gauges.freeBytes.set(freeBytes, labels);
      if (totalBytes !== null) gauges.sizeBytes.set(totalBytes, labels);
      gauges.level.set(level, labels);
      gauges.replicas.set(replicas.length, labels);
      const fileBytes = replicas.reduce((sum, { bytes }) => sum + bytes, 0);
      gauges.fileBytes.set(fileBytes, labels);
      gauges.trashBytes.set(trash.find((one) => one.directory === directory)?.bytes ?? 0, labels);
      const incomingBytes = diskMove?.to === directory ? diskMove.totalBytes - diskMove.copiedBytes : 0;
      gauges.incomingBytes.set(Math.max(0, incomingBytes), labels);
    }
  }
}

function gaugesIn(metrics: Metrics) {
  const gauge = (name: string, help: string) =>
    metrics.gauge({ name: `ringtide_data_dir_${name}`, help, labels: ["directory"] });
  return {
    freeBytes: gauge("free_bytes", "Free space on the file system of this data directory"),
    sizeBytes: gauge("size_bytes", "Size of the file system of this data directory"),
    level: gauge("level", "Like ringtide_disk_level, for this data directory"),
    replicas: gauge("replicas", "Replicas in this data directory"),
    fileBytes: gauge("files_bytes", "Size of the data files of the replicas in this data directory"),
    trashBytes: gauge("trash_bytes", "Space that only the trash of deleted rows uses in this data directory"),
    incomingBytes: gauge("incoming_bytes", "Bytes that a running move has yet to copy to this data directory"),
  };
}
