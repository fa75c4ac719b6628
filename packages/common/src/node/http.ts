/* Outgoing HTTP. It is a separate entry point, so that programs that send none do not load `node:https`. */

import { once } from "node:events";
import { type Agent, type ClientRequest, type IncomingMessage, request as requestHttp } from "node:http";
import { request as requestHttps } from "node:https";
import { concatBytes, utf8Bytes } from "../bytes.ts";
import { RingtideError } from "../errors.ts";
import type { HttpClient } from "../ports/index.ts";

/** A request body that is read in pieces. */
interface Content {
  readonly sizeBytes: number;
  read(offset: number, length: number): Promise<Uint8Array>;
}

export interface HttpCall {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  /** A `Content` is streamed in pieces, with backpressure. */
  readonly body?: Uint8Array | Content | undefined;
  /** The size of the requested data, if it may exceed the default limit on responses. */
  readonly wantedBytes?: number | undefined;
  readonly agent?: Agent | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpAnswer {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  readonly bytes: Uint8Array;
}

/** A request over a slow network may take long, so it times out only when idle. */
const IDLE_MS = 60_000;
const PIECE_BYTES = 1024 * 1024;
/** The default limit, for listings and errors. */
const MAX_ANSWER_BYTES = 64 * 1024 * 1024;

const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: "the connection was refused",
  ECONNRESET: "the connection was closed",
  ENOTFOUND: "the host name is unknown",
  EPROTO: "the TLS handshake failed; check whether the server expects http://",
};

export const systemHttp: HttpClient = {
  async post({ url, headers, body, signal }) {
    try {
      const response = await responseTo({ method: "POST", url, headers, body: utf8Bytes(body), signal });
      // Only the status matters, and the body could be endless.
      response.destroy();
      return response.statusCode ?? 0;
    } catch (error) {
      signal.throwIfAborted();
      // The messages of Node.js may quote the URL or a header.
      const code = error instanceof Error && "code" in error ? String(error.code) : "unknown error";
      const hint = /SELF_SIGNED|^UNABLE_TO_/.test(code)
        ? "; for a private CA, set NODE_EXTRA_CA_CERTS to its PEM file"
        : "";
      throw new RingtideError("NET_UNREACHABLE", REASONS[code] ?? code + hint);
    }
  },
};

/** Sends a request and waits for the response's headers. `fetch` is not used because it has no idle timeout. */
async function responseTo({ method, url, headers, body, agent, signal }: HttpCall): Promise<IncomingMessage> {
  const open = url.protocol === "https:" ? requestHttps : requestHttp;
  const sizeBytes = body === undefined ? 0 : "sizeBytes" in body ? body.sizeBytes : body.length;
  const request = open(url, {
    method,
    headers: { ...headers, "content-length": String(sizeBytes) },
    agent,
    signal,
    timeout: IDLE_MS,
  });
  request.on("timeout", () =>
    request.destroy(new RingtideError("NET_TIMEOUT", `no data was transferred for ${IDLE_MS / 1000} s`)),
  );
  // An error in the middle of the response is emitted on the request, and would otherwise end the process.
  request.once("response", (response) => request.on("error", (error) => response.complete || response.destroy(error)));
  const answered = once(request, "response") as Promise<[IncomingMessage]>;
  answered.catch(() => undefined); // it is awaited below
  if (body !== undefined && "sizeBytes" in body) await send(request, body);
  else request.end(body);
  const [answer] = await answered;
  return answer;
}

/** Sends a request and reads the entire response. */
export async function callHttp(call: HttpCall): Promise<HttpAnswer> {
  const maxBytes = Math.max(MAX_ANSWER_BYTES, call.wantedBytes ?? 0);
  const answer = await responseTo(call);
  const parts: Uint8Array[] = [];
  let answerBytes = 0;
  for await (const part of answer as AsyncIterable<Uint8Array>) {
    answerBytes += part.length;
    if (answerBytes > maxBytes) {
      answer.destroy();
      throw new RingtideError("FRAME_MALFORMED", `the response from ${call.url.host} exceeds ${maxBytes} bytes`);
    }
    parts.push(part);
  }
  return { status: answer.statusCode ?? 0, headers: answer.headers, bytes: concatBytes(parts) };
}

/** Whether a retry may get a different status. 501 and 505 mean that the server lacks a feature. */
export function isTransient(status: number): boolean {
  return (status >= 500 && status !== 501 && status !== 505) || status === 429 || status === 408;
}

/** The request body could not be read, so a retry would not help. */
export class ContentError extends Error {}

/** Streams the body. Stops early if the server responds or disconnects, because that outcome is more informative. */
async function send(request: ClientRequest, { sizeBytes, read }: Content): Promise<void> {
  let isOver = false;
  const over = new Promise<void>((resolve) => {
    const end = () => {
      isOver = true;
      resolve();
    };
    request.once("response", end).once("close", end);
  });
  for (let at = 0; at < sizeBytes && !isOver; at += PIECE_BYTES) {
    const bytes = await read(at, Math.min(PIECE_BYTES, sizeBytes - at)).catch((cause: unknown) => {
      request.destroy();
      throw new ContentError("unreadable", { cause });
    });
    if (!request.write(bytes)) await Promise.race([over, new Promise((resolve) => request.once("drain", resolve))]);
  }
  request.end();
}
