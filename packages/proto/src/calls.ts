import { type Connection, hasCode, isErrorCode, parseDetails, RingtideError } from "@ringtide/common";
import { decodeMessage, encodeMessage } from "./codec.ts";
import { JsonResponse, OperateRequest, type WireError } from "./generated/types.ts";

/** Returns the credentials for a call without a session. Metadata is ASCII, so other characters are escaped. */
export function callerMetadata(user = "", password = ""): Readonly<Record<string, string>> {
  if (user === "") return {};
  const encoded = (text: string) => encodeURIComponent(text.toWellFormed());
  return { "ringtide-user": encoded(user), "ringtide-password": encoded(password) };
}

/** Encodes the request of a method that takes JSON. */
export function jsonRequest(request: unknown): Uint8Array {
  return encodeMessage(OperateRequest, { json: JSON.stringify(request) });
}

/** Calls a method that returns JSON, and parses the response. `what` names the response in a decoding error. */
export async function callJson<T>(
  connection: Connection,
  method: string,
  request: Uint8Array,
  options: Parameters<Connection["unary"]>[2],
  what = `response to ${method}`,
): Promise<T> {
  const response = await connection.unary(method, request, options);
  return JSON.parse(decodeMessage(JsonResponse, response, what).json) as T;
}

export function errorFromWire({ code, message, detailsJson }: WireError): RingtideError {
  // A newer node sent an unknown code. No program can act on it, so put it in the message.
  if (!isErrorCode(code)) return new RingtideError("INTERNAL", `${code}: ${message}`);
  return new RingtideError(code, message, { details: parseDetails(detailsJson) });
}

/**
 * True when a call failed because the port does not serve a method whose path contains `name`. Older releases send no
 * details with this error, so the path is read from the message.
 */
export function lacksMethod(error: unknown, name: string): boolean {
  return hasCode(error, "UNSUPPORTED") && error.message.includes(name);
}
