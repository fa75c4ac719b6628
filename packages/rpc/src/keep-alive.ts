import type { Http2Session } from "node:http2";
import { BLOCKED_SILENT_INTERVALS } from "./settings.ts";

export interface KeepAlive {
  readonly intervalMs: number;
  /** A peer from which nothing arrives for so many intervals has vanished. */
  readonly silentIntervals: number;
}

/**
 * What Node counts for a socket. No documented property shows the queue, but Node's own time-outs use it too
 * (lib/net.js, `_onTimeout`).
 */
interface CountingSocket {
  readonly bytesRead?: number;
  readonly bytesWritten?: number;
  readonly _handle?: { readonly writeQueueSize?: number } | null;
}

/** What the socket has to send and the system has not taken yet. */
export function queuedBytes({ _handle }: CountingSocket): number {
  return _handle?.writeQueueSize ?? 0;
}

/** Notices whether the peer has given a sign of life since the last look. */
class SignsOfLife {
  readonly #session: Http2Session;
  #readBytes = 0;
  #queuedBytes = 0;
  #takenBytes = 0;

  constructor(session: Http2Session) {
    this.#session = session;
  }

  /** True while data waits to be written. Meanwhile nothing is read, and a slow link takes data only in large steps. */
  get isBlocked(): boolean {
    return this.#queuedBytes > 0;
  }

  /**
   * Returns true if there was a sign of life.
   * Any byte that arrives is one, because the answer to a ping may wait behind megabytes on a slow link. If data was
   * waiting to be written, it is also a sign of life when some of it has left: only the peer's machine can have taken
   * it, and Node's HTTP/2 reads nothing while it cannot write.
   */
  look(): boolean {
    const socket: CountingSocket = this.#session.socket;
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

/** Pings the other side regularly. Ends a connection without any sign of life: its peer has vanished silently. */
export function keepAlive(session: Http2Session, { intervalMs, silentIntervals }: KeepAlive): void {
  const signs = new SignsOfLife(session);
  /** Intervals since the last sign of life; −1 before the first ping. */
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
    // If this process was stopped for a while, data may have arrived that is not read yet. So look again after reading.
    if (silent >= limit) setImmediate(endIfSilent);
    session.ping(() => undefined);
  }, intervalMs);
  timer.unref();
  session.on("close", () => clearInterval(timer));
}
