import { assert } from "@ringtide/common";
import { type BlockRef, type FileReader, Pack } from "../src/index.ts";

/** The blocks of a device that is not in a pack. */
export async function ownBlocks(reader: FileReader, deviceId: number): Promise<readonly BlockRef[]> {
  const content = await reader.contentOf(deviceId);
  assert(!(content instanceof Pack), "the device has its own blocks");
  return content;
}
