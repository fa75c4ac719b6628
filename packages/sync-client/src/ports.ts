import type { Clock, Compression, Disk, Logger, Net, Random } from "@ringtide/common";

/** What the sender uses of the machine. */
export interface SenderPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly compression: Compression;
  /** To the cluster that gets the rows. */
  readonly net: Net;
  /** To the node beside the sender. With TLS, `authorities` is the file of those to trust. */
  readonly netToNode: (authorities: string | undefined) => Net;
}
