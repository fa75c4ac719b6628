import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import https from "node:https";
import { text as readText } from "node:stream/consumers";
import { TransientError } from "./journal.ts";

const TIMEOUT_MS = 20_000;

interface Reply {
  readonly text: string;
  readonly headers: Headers;
}

/** Throws a TransientError after a network error, a timeout or status 503, and an Error after any other failure. */
export async function request(url: string, init: RequestInit = {}): Promise<Reply> {
  const response = await fetch(url, { ...init, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(throwTransient);
  const text = await response.text().catch(throwTransient);
  if (!response.ok) throw errorOf(response, text);
  return { text, headers: response.headers };
}

/** Like `request`, for a POST on the connections of an agent. `fetch` shares its connections among all callers. */
export async function postBy(
  agent: https.Agent,
  url: string,
  headers: Readonly<Record<string, string>>,
  body: string,
): Promise<void> {
  const sent = https.request(url, { agent, method: "POST", headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
  const [response] = (await once(sent.end(body), "response").catch(throwTransient)) as [IncomingMessage];
  // The response fails with the same error.
  sent.on("error", () => undefined);
  const text = await readText(response).catch(throwTransient);
  const { statusCode: status = 0 } = response;
  if (status >= 300) throw errorOf({ url, status }, text);
}

export function errorOf({ url, status }: Pick<Response, "url" | "status">, text: string): Error {
  const message = `status ${status} from ${url}: ${text.trim()}`;
  return status === 503 || text.includes('"QUERY_TIMEOUT"') ? new TransientError(message) : new Error(message);
}

export function throwTransient(error: Error): never {
  throw new TransientError(error.cause instanceof Error ? error.cause.message : error.message);
}
