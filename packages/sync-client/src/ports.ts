import type { OwnNodePorts } from "@ringtide/client/internal";
import type { Compression, Logger, Net, Random } from "@ringtide/common";

/** The environment interfaces that the sync client uses. */
export interface SenderPorts extends OwnNodePorts {
  readonly random: Random;
  readonly logger: Logger;
  readonly compression: Compression;
  /** The network for connections to the target cluster. */
  readonly net: Net;
}
