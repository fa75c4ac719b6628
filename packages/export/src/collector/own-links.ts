import { type Disk, hasCode, RingtideError } from "@ringtide/common";

/** Hard-links all files of a directory into another. The links use no space, and outlive the node's own files. */
export async function linkAll(disk: Disk, from: string, to: string): Promise<void> {
  await disk.mkdir(to);
  for (const name of await disk.list(from))
    try {
      await disk.link(`${from}/${name}`, `${to}/${name}`);
    } catch (error) {
      if (!hasCode(error, "DISK_IO") || error.details["errno"] !== "EXDEV") throw error;
      throw new RingtideError(
        "CONFIG_INVALID_VALUE",
        `Invalid cross-device link: ${to} is not on the same disk as ${from}. Set collector_datadir to a directory on the node's first data disk, or leave it empty`,
        { cause: error },
      );
    }
}
