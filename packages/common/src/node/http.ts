/* Outgoing HTTP. It is a separate entry point, so that programs that send none do not load `node:https`. */

import { once } from "node:events";
import { Agent, type ClientRequest, type IncomingMessage, request as requestHttp } from "node:http";
import { Agent as HttpsAgent, request as requestHttps } from "node:https";
import { concatBytes, utf8Bytes } from "../bytes.ts";
import { RingtideError } from "../errors.ts";
import type { HttpClient } from "../ports/index.ts";
import { unlessAborted } from "../time.ts";
import { connectionErrorText } from "./connection-errors.ts";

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

export interface HttpCallResponse {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  readonly bytes: Uint8Array;
}

/** A request over a slow network may take long, so it times out only when idle. */
const IDLE_MS = 60_000;
const PIECE_BYTES = 1024 * 1024;
/** The default limit, for listings and errors. */
const MAX_ANSWER_BYTES = 64 * 1024 * 1024;
/** Enough for the error that a service reports. A body could be endless. */
const MAX_POST_RESPONSE_LENGTH = 4096;

export const systemHttp: HttpClient = {
  async post({ url, headers, body, proxy, readsBody, signal }) {
    let agent: Agent | undefined;
    try {
      agent = proxy && proxyAgent(url, proxy);
      const sent = responseTo({ method: "POST", url, headers, body: utf8Bytes(body), agent, signal });
      // A request does not notice its signal while it waits for a proxy's tunnel.
      const response = await unlessAborted(sent, signal);
      const text = readsBody ? await readStart(response) : "";
      response.destroy();
      const fields = Object.entries(response.headers).map(([name, value]) => [name, String(value)] as const);
      return { status: response.statusCode ?? 0, headers: Object.fromEntries(fields), body: text };
    } catch (error) {
      signal.throwIfAborted();
      throw new RingtideError("NET_UNREACHABLE", connectionErrorText(error));
    } finally {
      agent?.destroy();
    }
  },
};

function proxyAgent(url: URL, proxy: URL): Agent {
  const options = { proxyEnv: { http_proxy: proxy.href, https_proxy: proxy.href }, timeout: IDLE_MS };
  return url.protocol === "https:" ? new HttpsAgent(options) : new Agent(options);
}

async function readStart(response: IncomingMessage): Promise<string> {
  let text = "";
  for await (const part of response.setEncoding("utf8") as AsyncIterable<string>) {
    text += part;
    if (text.length >= MAX_POST_RESPONSE_LENGTH) break;
  }
  return text.slice(0, MAX_POST_RESPONSE_LENGTH);
}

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
export async function callHttp(call: HttpCall): Promise<HttpCallResponse> {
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
