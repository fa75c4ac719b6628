import { globSync } from "node:fs";
import { dirname } from "node:path";
import { eventually } from "@ringtide/testkit/testing";

/** Waits until every data group of a local cluster has at most one file. FULL MERGE only starts the compaction. */
export function merged(directory: string): Promise<void> {
  return eventually(`each group in ${directory} has one file`, () => {
    const files = globSync(`${directory}/node-*/*/groups/*/*.tsfile`);
    return files.length > 0 && files.length === new Set(files.map((file) => dirname(file))).size;
  });
}
