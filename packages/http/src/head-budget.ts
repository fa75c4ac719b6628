import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { bytesText } from "@ringtide/common";
import { LONG_HEADS_BYTES, MAX_HEADER_BYTES } from "./limits.ts";
import { endWith } from "./raw-responses.ts";
import { headBytesOf } from "./target.ts";

const FULL = `the long URLs in progress on this port have reached their limit of ${bytesText(LONG_HEADS_BYTES)}: retry later, or use POST`;

/** The state of one connection. */
interface Reading {
  /** What the parser has read since it last produced a request or a part of a body. */
  pendingBytes: number;
  /** The latest request, until it has been answered. */
  message: IncomingMessage | undefined;
  readonly onRefused: () => void;
}

/**
 * Limits the memory of long request heads on a port, from their first bytes until their responses. Node's own limit is
 * per request, which would let every connection hold that much before any login. Heads of the usual size are not
 * counted, so they are always served.
 */
export class HeadBudget {
  readonly #readings = new WeakMap<Socket, Reading>();
  #usedBytes = 0;

  /** Call after Node's server has taken the socket. The parser then runs between the two listeners. */
  watch(socket: Socket, onRefused: () => void): void {
    const reading: Reading = { pendingBytes: 0, message: undefined, onRefused };
    this.#readings.set(socket, reading);
    let bodyBytes = 0;
    socket.prependListener("data", (chunk: Uint8Array) => {
      bodyBytes = reading.message?.readableLength ?? 0;
      this.#setPending(reading, reading.pendingBytes + chunk.length);
    });
    socket.on("data", () => {
      const { message, pendingBytes } = reading;
      // The parser would accept trailers as long as a head.
      const isInTrailers = message?.complete === false;
      if (message !== undefined && message.readableLength > bodyBytes) this.#setPending(reading, 0);
      else if (pendingBytes > MAX_HEADER_BYTES && (isInTrailers || this.#usedBytes > LONG_HEADS_BYTES))
        refuse(socket, reading);
    });
    socket.once("close", () => this.#setPending(reading, 0));
  }

  /** Counts a complete head, and returns the function that releases it. Returns undefined if it has been refused. */
  take(message: IncomingMessage): (() => void) | undefined {
    const reading = this.#readings.get(message.socket) as Reading;
    const bytes = excessOf(headBytesOf(message));
    this.#setPending(reading, 0);
    if (bytes > 0 && this.#usedBytes + bytes > LONG_HEADS_BYTES) {
      refuse(message.socket, reading);
      return undefined;
    }
    reading.message = message;
    this.#usedBytes += bytes;
    return () => {
      this.#usedBytes -= bytes;
      if (reading.message === message) reading.message = undefined;
    };
  }

  #setPending(reading: Reading, bytes: number): void {
    this.#usedBytes += excessOf(bytes) - excessOf(reading.pendingBytes);
    reading.pendingBytes = bytes;
  }
}

function excessOf(bytes: number): number {
  return Math.max(0, bytes - MAX_HEADER_BYTES);
}

function refuse(socket: Socket, { message, onRefused }: Reading): void {
  if (socket.writable) onRefused();
  // The client would take a response for that of its earlier request.
  if (message !== undefined || !socket.writable) socket.destroy();
  else endWith(socket, 503, FULL);
}
