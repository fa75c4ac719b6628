import type { Session, TabletInput } from "@ringtide/client";

/*
 * The data of a source cluster `edge`, which syncs it to a target cluster `centre` and exports it to a table.
 * `make/write-pipelines.ts` stops that work halfway, and `pipelines.test.ts` resumes it.
 */

export const STORAGE_GROUP = "root.line";
export const AT_TARGET = "root.edge.line";
export const DEVICES = Array.from({ length: 8 }, (_, i) => i);
/** Rows per device that the release has synced, exported and backed up. Later rows are the backlog. */
export const FIRST_ROWS = 100;
export const ALL_ROWS = 7000;
/** Rows of one device that were deleted at the source after they were synced and exported. */
export const DELETED_ROWS = 10;

/**
 * The cluster stores a task's destination as an absolute URL. This one resolves to the SyncTool's working directory.
 */
export const DESTINATION = "file:///proc/self/cwd/lake";

/** The target has deleted each device's row at this time. The rows would reappear if sync restarted from scratch. */
export const DELETED_AT_TARGET = 1;

/** The values that differ each time the directories are generated. */
export interface PipelineFacts {
  /**
   * The first window of the continuous query `sums`. Its result was deleted, and would reappear if the query restarted
   * from scratch.
   */
  readonly deletedWindowMs: number;
  readonly stoppedMs: number;
  /** The name of the sync client's directory, which contains the target's port. */
  readonly syncClient: string;
}

/** The source series of `sums` has one row per second, with this value. */
export const valueOfSecond = (timeMs: number): number => (timeMs / 1000) % 1000;

/**
 * Rows [from, to) of a device. No two rows have the same `v`. The column `noise` barely compresses, so the backlog
 * spans several 256 KiB sync chunks.
 */
export function lineRows(device: number, from: number, to: number): TabletInput {
  const times = Array.from({ length: to - from }, (_, i) => from + i);
  const values = times.map((time) => Math.sqrt(time * DEVICES.length + device));
  const columns = [
    { name: "v", type: "DOUBLE" as const, values },
    { name: "noise", type: "DOUBLE" as const, values: values.map((value) => Math.sin(value * 1e6)) },
  ];
  return { device: `${STORAGE_GROUP}.m${device}`, times, columns };
}

export interface LineRow {
  readonly device: string;
  readonly time: number;
  readonly value: number;
}

/** All rows below `path`, by device and time. */
export async function readLine(session: Session, path: string): Promise<LineRow[]> {
  const rows = await (await session.execute(`SELECT v FROM ${path}.* ALIGN BY DEVICE`)).toArray();
  return rows.map(({ time, values: [device, value] }) => ({
    device: String(device).slice(path.length + 1),
    time: Number(time),
    value: Number(value),
  }));
}

/** The flags of the sync client. They work for both the release and the current version. */
export function syncFlags(sourceDirectory: string, targetPort: number): string[] {
  return [
    ...["--home", sourceDirectory, "--data_dirs", `${sourceDirectory}/node-1/data`],
    ...["--server_ip", "127.0.0.1", "--server_port", String(targetPort)],
    ...["--sync_storage_groups", STORAGE_GROUP, "--target_path", "root.edge"],
  ];
}
