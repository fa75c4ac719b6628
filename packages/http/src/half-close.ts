/*
 * A client may close its sending side and still wait for the response (RFC 9112, section 9.6). Node.js has no documented
 * API for that, so this file uses two undocumented properties. `test/framing.long.test.ts` fails if either changes.
 */

import type { Server, ServerResponse } from "node:http";
import type { Clock } from "@ringtide/common";

/** Every response begins with this. */
const PREFIX = "HTTP/1.1 ";
/** The pause after the second byte. It doubles, so the prefix lasts for half a minute. */
const FIRST_PAUSE_MS = 250;

export function allowHalfClose(server: Server): void {
  Object.assign(server, { httpAllowHalfOpen: true });
}

/**
 * Tells a half-close from a disconnect, which must end a query. Both look the same until the server sends something, so
 * the probe sends the start of the response early, byte by byte. A client that has left answers with a reset. The next
 * write then fails, which closes the connection. Once a response has begun, its own chunks have that effect.
 */
export class DisconnectProbe {
  readonly #response: ServerResponse;
  readonly #clock: Clock;
  #timer: ReturnType<Clock["setTimer"]> | undefined;
  #sentBytes = 0;
  #startMs: number | undefined;

  constructor(response: ServerResponse, clock: Clock) {
    this.#response = response;
    this.#clock = clock;
  }

  /** A half-close within `graceMs` is not probed. Only the first call counts. */
  start(graceMs = 0): void {
    if (this.#startMs !== undefined) return;
    this.#startMs = this.#clock.monotonicMs() + graceMs;
    const { socket } = this.#response.req;
    if (socket.readableEnded) this.#poll();
    else socket.once("end", this.#poll);
  }

  stop(): void {
    this.#response.req.socket.off("end", this.#poll);
    this.#timer?.cancel();
  }

  /** Call after `writeHead`. Removes what the probe has already sent. */
  trimHead(): void {
    const response = this.#response as ServerResponse & { _header: string };
    if (this.#sentBytes > 0) response._header = response._header.slice(this.#sentBytes);
  }

  readonly #poll = (): void => {
    const { socket, headersSent } = this.#response;
    if (this.#clock.monotonicMs() < (this.#startMs ?? 0)) return;
    if (headersSent || this.#sentBytes === PREFIX.length) return;
    // A response has no socket while the one before it is being sent.
    if (socket?.writable === true) {
      // From a nearby client, the reset has arrived before the second write.
      if (this.#sentBytes === 0) socket.write(PREFIX.charAt(this.#sentBytes++));
      socket.write(PREFIX.charAt(this.#sentBytes++));
    }
    this.#timer = this.#clock.setTimer(FIRST_PAUSE_MS * 2 ** (this.#sentBytes - 2), this.#poll);
  };
}
