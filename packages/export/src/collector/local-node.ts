import { OwnNode } from "@ringtide/client/internal";
import { asRingtideError, type Clock, type Disk, type Logger, type Net, sleep } from "@ringtide/common";

/** What a collector uses of the machine. */
export interface CollectorPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** For its endpoint. */
  readonly net: Net;
  /** To the nodes beside it. With TLS, `authorities` is the file of those to trust. */
  readonly netToNode: (authorities: string | undefined) => Net;
}

/** The two directories of a node that a collector uses. */
export interface NodeDirectories {
  readonly data: string;
  /** For the collector's links. Nobody else has files in it. */
  readonly links: string;
}

/** Nodes take a collector for gone when it has been silent for 15 s. */
const TELL_EVERY_MS = 2000;

/** A node on the collector's machine. It may start later, and end any time. */
export class LocalNode {
  readonly directories: NodeDirectories;
  readonly calls: OwnNode;
  readonly #ports: CollectorPorts;
  /** Undefined until it has answered. */
  id: number | undefined;
  /** Why it does not answer. */
  trouble: string | undefined;

  constructor(directories: NodeDirectories, ports: CollectorPorts) {
    this.directories = directories;
    this.calls = new OwnNode(directories.data, ports);
    this.#ports = ports;
  }

  /** Tells the node again and again where this collector is, until the signal ends that. */
  async announce(endpoint: string, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#ports;
    // A call that fails closes its connection. That must not end the calls for a range.
    const node = new OwnNode(this.directories.data, this.#ports);
    try {
      for (;;) {
        try {
          const { node: id, warning } = await node.collect(endpoint);
          if (id !== this.id || this.trouble !== undefined) logger.info("collecting", { node: id, endpoint });
          if (id !== this.id && warning !== undefined) logger.warn(warning);
          [this.id, this.trouble] = [id, undefined];
        } catch (error) {
          const reason = asRingtideError(error).message;
          if (this.trouble === undefined) logger.warn("waiting for a node", { reason });
          this.trouble = reason;
        }
        await sleep(clock, TELL_EVERY_MS, signal);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      node.close();
      this.calls.close();
    }
  }
}
