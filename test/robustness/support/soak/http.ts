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

export function errorOf({ url, status }: Response, text: string): Error {
  const message = `status ${status} from ${url}: ${text.trim()}`;
  return status === 503 || text.includes('"QUERY_TIMEOUT"') ? new TransientError(message) : new Error(message);
}

export function throwTransient(error: Error): never {
  throw new TransientError(error.cause instanceof Error ? error.cause.message : error.message);
}
