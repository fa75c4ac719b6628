import { type Connection, hasCode } from "@ringtide/common";
import { decodeMessage, encodeMessage, JsonText } from "@ringtide/proto";

/** A method between nodes whose request and response are JSON. Callers and the handler take their types from it. */
export class JsonCall<Request, Response> {
  readonly method: string;

  constructor(method: string) {
    this.method = method;
  }

  async send(connection: Pick<Connection, "unary">, request: Request, timeoutMs: number): Promise<Response> {
    const reply = await connection.unary(this.method, encodeJson(request), { timeoutMs });
    return JSON.parse(decodeMessage(JsonText, reply, `${this.method} response`).json) as Response;
  }

  decodeRequest(bytes: Uint8Array): Request {
    return JSON.parse(decodeMessage(JsonText, bytes, `${this.method} request`).json) as Request;
  }
}

export type Empty = Record<string, never>;

export function encodeJson(value: unknown): Uint8Array {
  return encodeMessage(JsonText, { json: JSON.stringify(value) });
}

/** For calls that change nothing. If a machine has restarted, the first call on an idle connection to it is reset. */
export async function retryOnReset<T>(call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    if (!hasCode(error, "NET_CLOSED")) throw error;
    return call();
  }
}
