import { OwnNode } from "@ringtide/client/internal";
import { asRingtideError, type Clock, type Disk, type Logger, type Net, sleep } from "@ringtide/common";

/** The environment interfaces that a collector uses. */
export interface CollectorPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The network for the collector's own port. */
  readonly net: Net;
  /** Returns the network for local nodes. With TLS, `authorities` is the file of trusted certificate authorities. */
  readonly netToNode: (authorities: string | undefined) => Net;
}

export interface NodeDirectories {
  /** The node's first data directory. */
  readonly data: string;
  /**
   * The directory for the collector's hard links to the files in `data`. Nothing else may store files there. Without it,
   * the collector reads the node's own links, and so leaves no files behind if it is killed.
   */
  readonly links?: string;
}

/** Returns the default directory for the collector's hard links. Each disk needs its own: links cannot cross them. */
export function linksIn(dataDirectory: string): string {
  return `${dataDirectory}/export/links`;
}

/** A node considers its collector gone after 15 s of silence. */
const TELL_EVERY_MS = 2000;

/** A node on the collector's machine. It may start after the collector, and stop at any time. */
export class LocalNode {
  readonly directories: NodeDirectories;
  readonly calls: OwnNode;
  readonly #ports: CollectorPorts;
  /** The node's id, once it has responded. */
  id: number | undefined;
  /** Why the node does not respond. */
  trouble: string | undefined;

  constructor(directories: NodeDirectories, ports: CollectorPorts) {
    this.directories = directories;
    this.calls = new OwnNode(directories.data, ports);
    this.#ports = ports;
  }

  /** Periodically announces this collector's address to the node, until the signal aborts. */
  async announce(endpoint: string, signal: AbortSignal): Promise<void> {
    const { clock, disk, logger } = this.#ports;
    // Use a separate connection: a call that times out closes it, which must not break the calls for a range.
    const node = new OwnNode(this.directories.data, this.#ports);
    try {
      for (;;) {
        try {
          const { node: id, warning, otherDirectories = [] } = await node.collect(endpoint);
          // A killed collector may have left links there. No stream starts before `id` is set.
          if (this.id === undefined && this.directories.links !== undefined)
            for (const other of otherDirectories) await disk.removeDir(linksIn(other));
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
