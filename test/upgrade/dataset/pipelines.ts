import type { Session, TabletInput } from "@ringtide/client";

/*
 * The rows of a cluster `edge` that syncs them to a cluster `centre` and exports them to a table. `make/write-pipelines.ts`
 * stops that work halfway, and `pipelines.test.ts` resumes it.
 */

export const STORAGE_GROUP = "root.line";
export const AT_CENTRE = "root.edge.line";
export const DEVICES = Array.from({ length: 8 }, (_, i) => i);
/** Rows of each device that the release has synced, exported and backed up. The later ones are the backlog. */
export const FIRST_ROWS = 100;
export const ALL_ROWS = 7000;
/** Rows of one device that the edge has deleted after they were synced and exported. */
export const DELETED_ROWS = 10;

/** The cluster stores a task's destination as an absolute URL. This one follows the SyncTool's working directory. */
export const DESTINATION = "file:///proc/self/cwd/lake";

/** The centre has deleted each device's row at this time after it arrived. It would come back if sync started over. */
export const DELETED_AT_CENTRE = 1;

/** What differs each time that the directories are made. */
export interface PipelineFacts {
  /** The first window of the continuous query `sums`. Its result was deleted, and would come back if the query started over. */
  readonly deletedWindowMs: number;
  readonly stoppedMs: number;
  /** The name of the sync client's directory, which has the centre's port in it. */
  readonly syncClient: string;
}

/** The source of `sums` has one row a second, with this value. */
export const valueOfSecond = (timeMs: number): number => (timeMs / 1000) % 1000;

/**
 * Rows [from, to) of a device. No two rows have the same `v`. The column `noise` hardly compresses, so the backlog takes
 * several of sync's chunks of 256 KiB.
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

/** The flags of the sync client, for the release and for today's. */
export function syncFlags(edgeDirectory: string, centrePort: number): string[] {
  return [
    ...["--home", edgeDirectory, "--data_dirs", `${edgeDirectory}/node-1/data`],
    ...["--server_ip", "127.0.0.1", "--server_port", String(centrePort)],
    ...["--sync_storage_groups", STORAGE_GROUP, "--target_path", "root.edge"],
  ];
}
