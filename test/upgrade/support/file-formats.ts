import { existsSync, globSync, readFileSync } from "node:fs";
import type { Session } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import { eventually } from "@ringtide/testkit/testing";
import { FileReader, Pack } from "@ringtide/tsfile";
import { merged } from "./merged.ts";

/** The position of the file version in the header of a data file. */
const VERSION_AT = 4;

export interface FileFormats {
  /** The file versions that occur, ascending. */
  readonly versions: readonly number[];
  /** The number of devices in packs, summed over all files. */
  readonly members: number;
}

/** Reads the data files of the first node of a cluster, which may be running. */
export async function fileFormatsIn(directory: string): Promise<FileFormats> {
  const versions = new Set<number>();
  let members = 0;
  for (const path of globSync(`${directory}/node-1/*/groups/*/*.tsfile`)) {
    try {
      versions.add(readFileSync(path).readUInt16LE(VERSION_AT));
      members += await membersIn(path);
    } catch (error) {
      // A compaction has removed the file.
      if (!hasCode(error, "DISK_NOT_FOUND") && (error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
  return { versions: Array.from(versions).sort((a, b) => a - b), members };
}

async function membersIn(path: string): Promise<number> {
  const reader = await FileReader.open(createDisk(), path);
  try {
    let members = 0;
    for (const { id } of reader.devices()) if ((await reader.contentOf(id)) instanceof Pack) members++;
    return members;
  } finally {
    await reader.close();
  }
}

/**
 * Compacts all files of a local cluster into the newest format, and returns how many devices are in packs. A cluster
 * switches to that format shortly after its start, so the first FULL MERGE may come too early.
 */
export async function compactIntoPacks(session: Session, directory: string): Promise<number> {
  await eventually("all data files have version 3", async () => {
    const inputs = globSync(`${directory}/node-*/*/groups/*/*.tsfile`);
    for (const statement of ["FLUSH", "FULL MERGE"]) await session.execute(statement);
    await eventually("the files are compacted", () => !inputs.some((path) => existsSync(path)));
    await merged(directory);
    return (await fileFormatsIn(directory)).versions.join() === "3";
  });
  return (await fileFormatsIn(directory)).members;
}
