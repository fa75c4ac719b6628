import type { GroupNumber } from "@ringtide/common";
import type { ClusterOptions } from "./options.ts";

/** Tells which data directory has each replica. Hard links to a replica's files must be in the same directory. */
export interface GroupDisks {
  /** In the order of `data_dirs`. */
  readonly directories: readonly string[];
  directoryOf(group: GroupNumber): string;
}

/** The folder of each data directory that has the rows of recent deletions. */
export const TRASH_FOLDER = "trash";

export type DataDirectories = Pick<ClusterOptions, "dataDirectory" | "otherDataDirectories">;

export function directoriesOf({ dataDirectory, otherDataDirectories = [] }: DataDirectories): readonly string[] {
  return [dataDirectory, ...otherDataDirectories];
}

export function isInside(path: string, directory: string): boolean {
  return path.startsWith(`${directory}/`);
}
