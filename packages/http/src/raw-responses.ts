import { STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import { bytesText } from "@ringtide/common";
import { type Port, TLS_ONLY } from "@ringtide/rpc";
import { MAX_HEAD_BYTES, MAX_HEADER_BYTES, RETRY_AFTER_SECONDS } from "./limits.ts";

export const HEAD_TOO_LONG = `the URL and the headers are longer than ${bytesText(MAX_HEADER_BYTES)}, or than ${bytesText(MAX_HEAD_BYTES)} with the statement: use the body`;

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
  if (code === "HPE_HEADER_OVERFLOW") endWith(socket, 431, HEAD_TOO_LONG);
  else endWith(socket, 400, `the request is not valid HTTP/1.1: ${reason}`);
}

export function endWith(socket: Socket, status: number, text: string): void {
  const body = `${text}\n`;
  const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: text/plain\r\nContent-Length: ${Buffer.byteLength(body)}`;
  const retry = status === 503 ? `Retry-After: ${RETRY_AFTER_SECONDS}\r\n` : "";
  socket.end(`${head}\r\n${retry}Connection: close\r\n\r\n${body}`, () => socket.destroy());
}
