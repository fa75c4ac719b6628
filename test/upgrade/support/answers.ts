import { createHash } from "node:crypto";
import type { ExecuteOptions, Session } from "@ringtide/client";

/** The result of a statement in a lossless JSON form. The column types distinguish the text "1" from the number. */
export interface Answer {
  readonly statement: string;
  readonly columns: readonly string[];
  /** The time comes first if the result has one. */
  readonly rows: readonly (readonly unknown[])[];
}

const LONG_TEXT = 200;

export function plain(value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  if (value instanceof Uint8Array) return `0x${Buffer.from(value).toString("hex")}`;
  if (typeof value === "number" && (!Number.isFinite(value) || Object.is(value, -0)))
    return Object.is(value, -0) ? "-0" : String(value);
  if (typeof value === "string" && value.length > LONG_TEXT)
    return `${value.length} characters, SHA-256 ${createHash("sha256").update(value).digest("hex")}`;
  return value;
}

export async function answerOf(session: Session, statement: string, options?: ExecuteOptions): Promise<Answer> {
  const result = await session.execute(statement, options);
  const rows = (await result.toArray()).map(({ time, values }) =>
    (time === undefined ? values : [time, ...values]).map(plain),
  );
  return { statement, columns: result.columns.map(({ name, type }) => `${name} ${type}`), rows };
}

/** The first column of an answer, for example the names of devices. */
export const firstColumn = (answer: Answer): string[] => answer.rows.map(([first]) => String(first));

/** Runs the statements of `answers` again. */
export function sameAgain(session: Session, answers: readonly Answer[], options?: ExecuteOptions): Promise<Answer[]> {
  return Promise.all(answers.map(({ statement }) => answerOf(session, statement, options)));
}
