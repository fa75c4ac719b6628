import { type Connection, hasCode, isErrorCode, isToken, parseDetails, RingtideError } from "@ringtide/common";
import { decodeMessage, encodeMessage } from "./codec.ts";
import { JsonResponse, OperateRequest, type WireError } from "./generated/types.ts";

/** Returns the credentials for a call without a session. Metadata is ASCII, so other characters are escaped. */
export function callerMetadata(user = "", password = ""): Readonly<Record<string, string>> {
  if (user === "" && !isToken(password)) return {};
  const encoded = (text: string) => encodeURIComponent(text.toWellFormed());
  return { "ringtide-user": encoded(user), "ringtide-password": encoded(password) };
}

/** The metadata entry with a client's random secret. A session serves only calls with the key that opened it. */
export const SESSION_KEY = "ringtide-session-key";

/** Returns the metadata that marks calls on behalf of a client on another machine, as a proxy does. */
export function relayMetadata(relaysFor: string | undefined): Readonly<Record<string, string>> {
  return relaysFor === undefined ? {} : { "x-forwarded-for": relaysFor };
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

/** True when a call failed because the port does not serve a method whose path contains `name`. */
export function lacksMethod(error: unknown, name: string): boolean {
  return hasCode(error, "UNSUPPORTED") && error.message.includes(name);
}

/** The oldest release whose nodes this release's programs work with. */
export const OLDEST_NODE_RELEASE = "0.6.0";

/** Throws RELEASE_TOO_OLD for a node that reports an earlier release. `node` names it in the message. */
export function requireNodeRelease(node: string, release: string): void {
  if (release.localeCompare(OLDEST_NODE_RELEASE, "en", { numeric: true }) < 0)
    throw nodeTooOld(node, `release ${release}`);
}

/**
 * Like `requireNodeRelease`, for calls without a session, whose responses name no release. An earlier node would ignore
 * the fields of a command that it does not know, so this must precede the command.
 *
 * It sends a command that came with 0.6.0, without its required field. That needs neither a privilege nor a majority,
 * and has no effect: 0.6.0 and later releases miss the field, and earlier ones the command.
 */
export async function probeNodeRelease(
  connection: Connection,
  node: string,
  options: Parameters<Connection["unary"]>[2],
): Promise<void> {
  try {
    await connection.unary("Operate", jsonRequest({ do: "restoreDefaultPolicy" }), options);
  } catch (error) {
    if (hasCode(error, "CONFIG_INVALID_VALUE")) return;
    // Another port, such as that of sync, has no such method. Release 0.1.0 has none either.
    if (lacksMethod(error, "/Operate")) throw error;
    throw hasCode(error, "UNSUPPORTED") ? nodeTooOld(node, "an earlier release") : error;
  }
}

function nodeTooOld(node: string, release: string): RingtideError {
  return new RingtideError(
    "RELEASE_TOO_OLD",
    `this program needs nodes of release ${OLDEST_NODE_RELEASE} or later, but ${node} runs ${release}: upgrade the cluster, or use the programs of its own release`,
  );
}
