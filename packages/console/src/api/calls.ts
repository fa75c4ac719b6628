/* Requests to the node that serves the page. URLs are relative, so that a proxy may serve the console below a path. */

import type { ConsoleReports } from "@ringtide/proto";

/** The node accepts its cookie only together with this header, which a foreign page cannot add. */
const HEADERS = { "ringtide-console": "1" };
/** Long enough for a report that waits for a silent node. */
const CALL_TIMEOUT_MS = 10_000;

export const UNREACHABLE = "NET_UNREACHABLE";

/** An error of the node, or the failure to reach it. */
export class CallError extends Error {
  readonly code: string;
  readonly details: Readonly<Record<string, unknown>>;
  /** When it happened, by the browser's clock. */
  readonly atMs = Date.now();

  constructor({ code, message, details = {} }: ErrorJson) {
    super(message);
    this.code = code;
    this.details = details;
  }
}

export interface ErrorJson {
  readonly code: string;
  readonly message: string;
  readonly details?: Readonly<Record<string, unknown>>;
}

/**
 * Dispatches `lost` when a request finds that the login has ended or that the node is gone, and `logout` when the user
 * logs out.
 */
export const connection = new EventTarget();

export function asCallError(thrown: unknown): CallError {
  if (thrown instanceof CallError) return thrown;
  return new CallError({ code: "INTERNAL", message: `the console failed: ${String(thrown)}` });
}

export function unreachable(): CallError {
  return new CallError({ code: UNREACHABLE, message: "the node does not respond" });
}

/** Sends a GET, or a POST if there is a body. Throws `CallError`, or the signal's reason once it is aborted. */
export async function send(url: string, body: string | Blob | undefined, signal?: AbortSignal): Promise<Response> {
  const method = body === undefined ? "GET" : "POST";
  const response = await fetch(url, { method, headers: HEADERS, body: body ?? null, signal: signal ?? null }).catch(
    () => void signal?.throwIfAborted(),
  );
  if (response?.ok === true) return response;
  const error = response === undefined ? unreachable() : await errorOf(response);
  if (error.code === UNREACHABLE || error.code === "UNAUTHENTICATED") connection.dispatchEvent(new Event("lost"));
  throw error;
}

/** A response that is not the node's JSON comes from a proxy. */
async function errorOf(response: Response): Promise<CallError> {
  const json = (await response.json().catch(() => undefined)) as { readonly error?: ErrorJson } | undefined;
  return new CallError(json?.error ?? { code: UNREACHABLE, message: `the node answered HTTP ${response.status}` });
}

interface CallOptions {
  /** Sent as JSON, with POST. */
  readonly body?: unknown;
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number;
}

/** Calls `console/NAME` and returns its JSON. */
export async function call<T>(
  name: string,
  { body, signal, timeoutMs = CALL_TIMEOUT_MS }: CallOptions = {},
): Promise<T> {
  const limit = AbortSignal.any([AbortSignal.timeout(timeoutMs), ...(signal === undefined ? [] : [signal])]);
  try {
    const response = await send(`console/${name}`, body === undefined ? undefined : JSON.stringify(body), limit);
    return (await response.json()) as T;
  } catch (thrown) {
    signal?.throwIfAborted();
    throw thrown instanceof CallError ? thrown : unreachable();
  }
}

export function report<Name extends keyof ConsoleReports>(
  name: Name,
  signal: AbortSignal,
): Promise<ConsoleReports[Name]> {
  return call(name, { signal });
}
