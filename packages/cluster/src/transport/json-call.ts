import { type Connection, hasCode } from "@ringtide/common";
import { decodeMessage, encodeMessage, JsonText } from "@ringtide/proto";

/** Calls a method of another node with a JSON request and response. */
export async function askJson<Answer>(
  connection: Pick<Connection, "unary">,
  method: string,
  question: unknown,
  timeoutMs: number,
): Promise<Answer> {
  const request = encodeMessage(JsonText, { json: JSON.stringify(question) });
  const reply = await connection.unary(method, request, { timeoutMs });
  return JSON.parse(decodeMessage(JsonText, reply, `${method} response`).json) as Answer;
}

/** For calls that change nothing. If a machine has restarted, the first call on an idle connection to it is reset. */
export async function retryOnReset<Answer>(call: () => Promise<Answer>): Promise<Answer> {
  try {
    return await call();
  } catch (error) {
    if (!hasCode(error, "NET_CLOSED")) throw error;
    return call();
  }
}

/** Serves a call made with `askJson`. */
export async function answerJson<Question>(
  bytes: Uint8Array,
  method: string,
  answer: (question: Question) => Promise<unknown>,
): Promise<Uint8Array> {
  const { json } = decodeMessage(JsonText, bytes, `${method} request`);
  return encodeMessage(JsonText, { json: JSON.stringify(await answer(JSON.parse(json) as Question)) });
}
