import { type Disk, hasCode, RingtideError } from "@ringtide/common";

/** Links all files of a directory into another one. They cost no room, and stay whatever the node does meanwhile. */
export async function linkAll(disk: Disk, from: string, to: string): Promise<void> {
  await disk.mkdir(to);
  for (const name of await disk.list(from))
    try {
      await disk.link(`${from}/${name}`, `${to}/${name}`);
    } catch (error) {
      if (!hasCode(error, "DISK_IO") || error.details["errno"] !== "EXDEV") throw error;
      throw new RingtideError(
        "CONFIG_INVALID_VALUE",
        `Invalid cross-device link: ${to} is on another disk than ${from}. Choose a collector_datadir on the disk of the node's data, or leave it empty`,
        { cause: error },
      );
    }
}
