/* Validates JSON with valibot. This is a separate entry point, so that the client library does not load valibot. */

import * as v from "valibot";
import { type ErrorCode, RingtideError } from "./errors.ts";

/**
 * Returns the schema's output, or throws an error that names the first invalid field. A message in the schema completes
 * the sentence: "must be a port" gives "'nodes.0.port' of the manifest must be a port".
 */
export function parseWith<Schema extends v.GenericSchema>(
  schema: Schema,
  value: unknown,
  code: ErrorCode,
  subject: string,
): v.InferOutput<Schema> {
  const result = v.safeParse(schema, value, { abortEarly: true, message: defaultMessage });
  if (result.success) return result.output;
  const [issue] = result.issues;
  const field = v.getDotPath(issue);
  // valibot reports a missing property with the message of the object that lacks it.
  const problem = issue.path?.at(-1)?.origin === "key" && issue.input === undefined ? "is missing" : issue.message;
  throw new RingtideError(code, field === null ? `${subject} ${problem}` : `'${field}' of ${subject} ${problem}`);
}

/** Unlike valibot's own messages, this omits the value, which may be long or secret. */
function defaultMessage({ kind, type, expected }: v.BaseIssue<unknown>): string {
  if (type === "check" || type === "custom") return "is invalid";
  const rule = kind === "schema" ? expected : `${type.replaceAll("_", " ")} ${expected ?? ""}`.trim();
  return `is invalid: expected ${rule}`;
}
