import { asRingtideError } from "@ringtide/common";
import { Fault, type Method, openCall } from "@ringtide/thrift";
import type { Calls } from "./call-types.ts";
import type { ClientConnection } from "./connection.ts";
import {
  ExecuteResponse,
  FetchResponse,
  METHODS,
  MetadataResponse,
  OpenSessionResponse,
  QueryTemplateResponse,
  Status,
  SystemStatusResponse,
  TimeZoneResponse,
} from "./generated/messages.ts";
import { insertCalls } from "./insert-calls.ts";
import { queryCalls } from "./query-calls.ts";
import { schemaCalls } from "./schema-calls.ts";
import { sessionCalls } from "./session-calls.ts";
import { templateCalls } from "./template-calls.ts";

const CALLS: Calls = { ...sessionCalls, ...queryCalls, ...insertCalls, ...schemaCalls, ...templateCalls };

/** For each response type, a function that builds a response with only a status. */
const FAILURES = new Map<unknown, (status: Status) => unknown>([
  [Status, (status) => status],
  [ExecuteResponse, (status) => ({ status })],
  [FetchResponse, (status) => ({ status, hasRows: false, isAligned: true })],
  [MetadataResponse, (status) => ({ status })],
  [QueryTemplateResponse, (status) => ({ status, question: 0 })],
  [SystemStatusResponse, (status) => ({ status, mode: "" })],
  [TimeZoneResponse, (status) => ({ status, zone: "" })],
  [OpenSessionResponse, (status) => ({ status, protocol: 2, session: -1n })],
]);

/** Decoded values may take this many times the size of their message. */
const MEMORY_FACTOR = 4;
const LEAST_MEMORY_BYTES = 64 * 1024 * 1024;

/**
 * Handles one message. Throws FRAME_MALFORMED if it is not a Thrift call. The capitalized texts here and in the
 * handlers are IoTDB's own, which clients look for: do not reword them.
 */
export async function answer(message: Uint8Array, client: ClientConnection): Promise<Uint8Array> {
  const call = openCall(message, LEAST_MEMORY_BYTES + MEMORY_FACTOR * message.length);
  if (!Object.hasOwn(METHODS, call.name))
    return call.refuse(Fault.UNKNOWN_METHOD, `Invalid method name: '${call.name}'`);
  const method = METHODS[call.name as keyof Calls] as Method<object, unknown>;
  const perform = CALLS[call.name as keyof Calls] as (args: object, client: ClientConnection) => unknown;
  const respond = async (): Promise<Uint8Array> => {
    let args: object;
    try {
      args = call.read(method.arguments);
    } catch (error) {
      return call.refuse(Fault.PROTOCOL_ERROR, asRingtideError(error).message);
    }
    if (call.name.endsWith("V2")) client.hasLaterRelease();
    return call.reply(method.answer, { success: withNotes(await perform(args, client), method, client) });
  };
  try {
    // Decoding the arguments is much of the work of an insert, so admission comes first.
    const needsAdmission = client.isLoggedIn && call.name.startsWith("insert");
    return await (needsAdmission ? client.admit(message.length, respond) : respond());
  } catch (error) {
    client.options.calls.failed(error);
    const failure = FAILURES.get(method.result);
    const status = client.statuses.of(error);
    if (failure === undefined) return call.refuse(Fault.INTERNAL_ERROR, status.message ?? "");
    return call.reply(method.answer, { success: withNotes(failure(status), method, client) });
  }
}

/** Adds the call's notes to the status of its response. Only inserts and statements have notes. */
function withNotes(answer: unknown, { result }: Method<object, unknown>, client: ClientConnection): unknown {
  const notes = client.isLoggedIn ? client.session.notes : undefined;
  if (notes === undefined || notes.isEmpty) return answer;
  if (result === Status) return notes.appendTo(answer as Status);
  if (result !== ExecuteResponse) return answer;
  const response = answer as ExecuteResponse;
  return { ...response, status: notes.appendTo(response.status) };
}
