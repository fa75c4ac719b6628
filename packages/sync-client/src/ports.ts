import type { OwnNodePorts } from "@ringtide/client/internal";
import type { Compression, Logger, Net, Random } from "@ringtide/common";

/** What the sender uses of the machine. */
export interface SenderPorts extends OwnNodePorts {
  readonly random: Random;
  readonly logger: Logger;
  readonly compression: Compression;
  /** To the cluster that gets the rows. */
  readonly net: Net;
}
