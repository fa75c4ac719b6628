import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import type { PeerKey } from "@ringtide/common";
import { connectWithKey } from "@ringtide/rpc";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";

/** The first bytes of any HTTP/2 connection, and an empty SETTINGS frame. */
const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "latin1");
const EMPTY_SETTINGS = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
/** A DATA frame that announces 200 bytes on stream 1 but has only 3. */
const HALF_FRAME = Buffer.from([0, 0, 200, 0, 0, 0, 0, 0, 1, 1, 2, 3]);

/** Sends the bytes, and closes this side if `end` is set. Resolves when the node has closed the connection. */
export function sendRaw(port: number, bytes: Uint8Array, end: boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1", () => {
      socket.write(bytes);
      if (end) socket.end();
    });
    const timer = setTimeout(() => {
      socket.destroy();
      reject(new Error(`port ${port} kept the connection open for ${HANG_LIMIT_MS} ms`));
    }, HANG_LIMIT_MS);
    socket.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code !== "ECONNRESET" && error.code !== "EPIPE") reject(error);
    });
    socket.on("close", () => {
      clearTimeout(timer);
      resolve();
    });
    socket.resume();
  });
}

/** Byte sequences that are not valid calls. `end` says whether the client closes its side after sending them. */
export const RAW_GARBAGE: readonly (readonly [name: string, bytes: Uint8Array, end: boolean])[] = [
  ["random bytes", Buffer.from("deadbeef00010203ffffffff", "hex"), false],
  ["an HTTP/1.1 request", Buffer.from("GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n"), false],
  ["half of the HTTP/2 preface", PREFACE.subarray(0, 11), true],
  ["frames of garbage after the preface", Buffer.concat([PREFACE, Buffer.alloc(3000, 0xa5)]), false],
  ["a truncated frame", Buffer.concat([PREFACE, EMPTY_SETTINGS, HALF_FRAME]), true],
];

/** A truncated frame, after which the client stays connected and sends nothing more. */
export const HALF_FRAME_KEPT_OPEN = Buffer.concat([PREFACE, EMPTY_SETTINGS, HALF_FRAME.subarray(0, 5)]);

/** Opens connections that only send the HTTP/2 preface and stay open. Returns a function that closes them. */
export async function occupy(port: number, count: number): Promise<() => void> {
  const sockets = Array.from({ length: count }, () => connect(port, "127.0.0.1"));
  await Promise.all(
    sockets.map(
      (socket) =>
        new Promise<void>((resolve, reject) => {
          socket.on("error", reject);
          socket.on("close", () => resolve());
          socket.write(Buffer.concat([PREFACE, EMPTY_SETTINGS]));
          // The node's own SETTINGS frame shows that it has accepted the connection.
          socket.once("data", () => resolve());
          socket.resume();
        }),
    ),
  );
  return () => {
    for (const socket of sockets) socket.destroy();
  };
}

/** Malformed gRPC messages: flags and length, then fewer or other bytes than announced. */
export const RAW_MESSAGES: readonly (readonly [name: string, bytes: Uint8Array, isCut: boolean])[] = [
  ["a truncated message", Buffer.from("000000100001020304", "hex"), true],
  ["a message wrongly flagged as compressed", Buffer.from("0100000004ffffffff", "hex"), false],
  ["a message with unknown flags", Buffer.from("7f00000002ffff", "hex"), false],
  ["a message of 4 GiB", Buffer.from("00ffffffff00", "hex"), false],
];

/**
 * Calls a method over HTTP/2 with these bytes as the body. Resolves when the call has ended. With `isCut`, the
 * connection breaks right after the bytes.
 */
export async function sendMessage(
  port: number,
  path: string,
  bytes: Uint8Array,
  isCut: boolean,
  key?: PeerKey,
): Promise<void> {
  const tcp = connect(port, "127.0.0.1");
  await once(tcp, "connect");
  const socket = key === undefined ? tcp : connectWithKey(tcp, key);
  if (key !== undefined) await once(socket, "secureConnect");
  return new Promise((resolve, reject) => {
    const session = connectHttp2(`http://127.0.0.1:${port}`, { createConnection: () => socket });
    const headers = { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" };
    const request = session.request(headers);
    const timer = setTimeout(() => reject(new Error(`port ${port} did not answer`)), HANG_LIMIT_MS);
    // The node may end the call before it has received the whole body.
    session.on("error", () => undefined);
    request.on("error", () => undefined);
    request.resume();
    request.on("close", () => {
      clearTimeout(timer);
      session.destroy();
      resolve();
    });
    // The ping response shows that the node has read the bytes. An earlier reset would discard them.
    const cut = () => {
      if (!session.destroyed) session.ping(() => socket.destroy());
    };
    if (isCut) request.write(bytes, cut);
    else request.end(bytes);
  });
}
