/* The steps of a sequence: their text form, and how they are sent. */

import { request } from "node:http";
import { type Answer, answerOf } from "../answers.ts";
import type { Response } from "../servers.ts";

/** Stands for the name of the database, which is new for each run of a sequence. */
export const DB = "$db";
/** A second database, as a target of INTO. */
export const OTHER_DB = `${DB}_other`;

export interface Step {
  /** An InfluxQL statement, or `WRITE line | line | …` with times in seconds. */
  readonly text: string;
  /** The parameter `rp`. */
  readonly policy?: string | undefined;
}

const TIMEOUT_MS = 20_000;
const WRITE = "WRITE ";
const SEPARATOR = " | ";

export const writeOf = (lines: readonly string[], policy: string | undefined): Step => ({
  text: WRITE + lines.join(SEPARATOR),
  policy,
});

export const isWrite = ({ text }: Step): boolean => text.startsWith(WRITE);
export const isDeletion = ({ text }: Step): boolean => /^(DELETE|DROP) /.test(text);
export const isRead = ({ text }: Step): boolean => /^(SELECT|SHOW) /.test(text) && !text.includes(" INTO ");
export const linesOf = ({ text }: Step): string[] => text.slice(WRITE.length).split(SEPARATOR);

export function kindOf({ text }: Step): string {
  if (text.startsWith("SELECT")) return text.includes(" INTO ") ? "SELECT INTO" : "SELECT";
  return /^[A-Z]+(?: (?!FROM|WHERE|ON|WITH|LIMIT)[A-Z]+\b)*/.exec(text)?.[0] ?? text;
}

export const formatStep = ({ text, policy }: Step): string => (policy === undefined ? text : `[${policy}] ${text}`);

export function parseStep(line: string): Step {
  const [, policy, text = ""] = /^(?:\[(.*?)\] )?(.*)/.exec(line.trim()) ?? [];
  return { text, policy };
}

/** Does not use `fetch`, which would take more CPU time than InfluxDB needs to answer. */
function post(url: string, content: string): Promise<Response> {
  return new Promise((resolve) => {
    const fail = (error: Error): void => resolve({ status: 0, body: error.message });
    const sent = request(url, { method: "POST" }, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("end", () => resolve({ status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString() }));
      response.on("error", fail);
    });
    sent.setTimeout(TIMEOUT_MS, () => sent.destroy(new Error("no response")));
    sent.on("error", fail).end(content);
  });
}

export async function send(url: string, database: string, step: Step): Promise<Answer> {
  const parameters = new URLSearchParams({ db: database, ...(step.policy !== undefined && { rp: step.policy }) });
  const { status, body } = isWrite(step)
    ? await post(`${url}/write?${parameters}&precision=s`, linesOf(step).join("\n"))
    : await post(`${url}/query?${parameters}&epoch=s&q=${encodeURIComponent(step.text.replaceAll(DB, database))}`, "");
  return answerOf({ status, body: status === 204 ? '{"results":[{}]}' : body.replaceAll(database, DB) });
}
