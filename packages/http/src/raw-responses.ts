import { STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import { bytesText } from "@ringtide/common";
import { type Port, TLS_ONLY } from "@ringtide/rpc";
import { MAX_HEADER_BYTES } from "./limits.ts";

export function refusePlain(socket: Socket, report: () => void): void {
  report();
  endWith(socket, 400, `${TLS_ONLY}. Use https://`);
}

/** Closes a connection on which Node's parser has failed, and says why if the client has sent something invalid. */
export function refuseMalformed(
  socket: Socket,
  { code = "", reason = code }: Error & { readonly code?: string; readonly reason?: string },
  reports: Port["reports"],
): void {
  // The parser fails again for every further chunk.
  if (socket.writableEnded) return;
  // A head that stalls gets no 408, on which a sender would drop its batch.
  if (!socket.writable || !code.startsWith("HPE_") || code === "HPE_INVALID_EOF_STATE") return void socket.destroy();
  reports.garbage(socket.remoteAddress, { code: "REQUEST_INVALID", problem: reason });
  if (code === "HPE_HEADER_OVERFLOW")
    endWith(socket, 431, `the URL and the headers are longer than ${bytesText(MAX_HEADER_BYTES)}: use the body`);
  else endWith(socket, 400, `the request is not valid HTTP/1.1: ${reason}`);
}

function endWith(socket: Socket, status: number, text: string): void {
  const body = `${text}\n`;
  const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: text/plain\r\nContent-Length: ${Buffer.byteLength(body)}`;
  socket.end(`${head}\r\nConnection: close\r\n\r\n${body}`, () => socket.destroy());
}
