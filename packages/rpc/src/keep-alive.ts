import { BLOCKED_SILENT_INTERVALS } from "./settings.ts";

export interface KeepAlive {
  readonly intervalMs: number;
  /** A peer that is silent for this many intervals is considered dead. */
  readonly silentIntervals: number;
}

/**
 * Node's byte counters for a socket. No documented property exposes the write queue, but Node's own timeouts use this
 * one too (lib/net.js, `_onTimeout`).
 */
interface CountingSocket {
  readonly bytesRead?: number;
  readonly bytesWritten?: number;
  readonly _handle?: { readonly writeQueueSize?: number } | null;
}

/** Returns the bytes that the socket has queued and the kernel has not accepted yet. */
export function queuedBytes({ _handle }: CountingSocket): number {
  return _handle?.writeQueueSize ?? 0;
}

/** What `keepAlive` needs of an HTTP/2 session. */
interface Watched {
  readonly socket: CountingSocket;
  readonly destroyed: boolean;
  ping(answered: () => void): unknown;
  destroy(): void;
  on(event: "close", listener: () => void): unknown;
}

/** Detects whether the peer has been active since the last check. */
class SignsOfLife {
  readonly #session: Watched;
  #readBytes = 0;
  #queuedBytes = 0;
  #takenBytes = 0;

  constructor(session: Watched) {
    this.#session = session;
  }

  /**
   * True while data is queued for writing. Nothing is read meanwhile, and a slow network accepts data in large steps.
   */
  get isBlocked(): boolean {
    return this.#queuedBytes > 0;
  }

  /**
   * Returns true if the peer was active. Any received byte counts, because on a slow network the response to a ping may
   * be queued behind megabytes. Progress on queued writes counts too: only the peer's machine can have accepted the
   * data, and Node's HTTP/2 reads nothing while it cannot write.
   */
  look(): boolean {
    const { socket } = this.#session;
    const { bytesRead = 0, bytesWritten = 0 } = socket;
    const queued = queuedBytes(socket);
    const takenBytes = bytesWritten - queued;
    const isAlive = bytesRead !== this.#readBytes || (this.#queuedBytes > 0 && takenBytes > this.#takenBytes);
    this.#readBytes = bytesRead;
    this.#queuedBytes = queued;
    this.#takenBytes = takenBytes;
    return isAlive;
  }
}

/** Pings the peer regularly, and closes the connection if the peer stays silent. */
export function keepAlive(session: Watched, { intervalMs, silentIntervals }: KeepAlive): void {
  const signs = new SignsOfLife(session);
  /** The intervals since the peer was last active, or −1 before the first ping. */
  let silent = -1;
  const endIfSilent = (): void => {
    if (session.destroyed) return;
    if (signs.look()) silent = 0;
    else session.destroy();
  };
  const timer = setInterval(() => {
    if (session.destroyed) return;
    silent = signs.look() ? 0 : silent + 1;
    const limit = signs.isBlocked ? BLOCKED_SILENT_INTERVALS : silentIntervals;
    // If this process was stalled, data may have arrived that is still unread. So check again after reading.
    if (silent >= limit) setImmediate(endIfSilent);
    session.ping(() => undefined);
  }, intervalMs);
  timer.unref();
  session.on("close", () => clearInterval(timer));
}
