import { once } from "node:events";
import { type ClientRequest, type IncomingMessage, request as requestHttp } from "node:http";
import { request as requestHttps } from "node:https";
import { concatBytes, RingtideError } from "@ringtide/common";
import type { Content } from "./api.ts";

export interface HttpCall {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  /** Content is read a piece at a time, as fast as it is taken. */
  readonly body?: Uint8Array | Content | undefined;
  /** The size of the data that the call asks for, if that may be more than the usual limit of answers. */
  readonly wantedBytes?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpAnswer {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  readonly bytes: Uint8Array;
}

/** A slow link may need long for a call. It fails only when nothing has moved for this time. */
const IDLE_MS = 60_000;
const PIECE_BYTES = 1024 * 1024;
/** For listings and errors. */
const MAX_ANSWER_BYTES = 64 * 1024 * 1024;

/** Makes a call, and reads the whole answer. `fetch` could limit only the time of a whole call. */
export async function callHttp({ method, url, headers, body, wantedBytes = 0, signal }: HttpCall): Promise<HttpAnswer> {
  const maxBytes = Math.max(MAX_ANSWER_BYTES, wantedBytes);
  const open = url.protocol === "https:" ? requestHttps : requestHttp;
  const sizeBytes = body === undefined ? 0 : "sizeBytes" in body ? body.sizeBytes : body.length;
  const request = open(url, {
    method,
    headers: { ...headers, "content-length": String(sizeBytes) },
    signal,
    timeout: IDLE_MS,
  });
  request.on("timeout", () =>
    request.destroy(new RingtideError("NET_TIMEOUT", `nothing has moved for ${IDLE_MS / 1000} s`)),
  );
  const answered = once(request, "response") as Promise<[IncomingMessage]>;
  answered.catch(() => undefined); // it is awaited below
  if (body !== undefined && "sizeBytes" in body) await send(request, body);
  else request.end(body);
  const [answer] = await answered;
  const parts: Uint8Array[] = [];
  let answerBytes = 0;
  for await (const part of answer as AsyncIterable<Uint8Array>) {
    answerBytes += part.length;
    if (answerBytes > maxBytes) {
      request.destroy();
      throw new RingtideError("FRAME_MALFORMED", `${url.host} answers with more than ${maxBytes} bytes`);
    }
    parts.push(part);
  }
  return { status: answer.statusCode ?? 0, headers: answer.headers, bytes: concatBytes(parts) };
}

/** True for a status that may be another one in a moment. 501 and 505 say that the server lacks a feature. */
export function isTransient(status: number): boolean {
  return (status >= 500 && status !== 501 && status !== 505) || status === 429 || status === 408;
}

/** The content that was to be sent cannot be read. To call again would not help. */
export class ContentError extends Error {}

/** Ends early when the other side has answered or gone: the answer tells more. */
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
