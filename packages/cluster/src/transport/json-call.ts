import type { Connection } from "@ringtide/common";
import { decodeMessage, encodeMessage, JsonText } from "@ringtide/proto";

/** Asks another node a question that both write as JSON. */
export async function askJson<Answer>(
  connection: Pick<Connection, "unary">,
  method: string,
  question: unknown,
  timeoutMs: number,
): Promise<Answer> {
  const request = encodeMessage(JsonText, { json: JSON.stringify(question) });
  const reply = await connection.unary(method, request, { timeoutMs });
  return JSON.parse(decodeMessage(JsonText, reply, `answer to ${method}`).json) as Answer;
}

/** Serves such a question. */
export async function answerJson<Question>(
  bytes: Uint8Array,
  method: string,
  answer: (question: Question) => Promise<unknown>,
): Promise<Uint8Array> {
  const { json } = decodeMessage(JsonText, bytes, `question to ${method}`);
  return encodeMessage(JsonText, { json: JSON.stringify(await answer(JSON.parse(json) as Question)) });
}
