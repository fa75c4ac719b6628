/* Reads the `params` of a statement, for /sql and the client port. */

import {
  type BoundSql,
  bindParameters,
  MAX_PARAMETER_VALUES,
  MAX_STATEMENT_LENGTH,
  parametersOfJson,
  parseExactJson,
  RingtideError,
  utf8Bytes,
} from "@ringtide/common";
import { JsonShape, whyNotJson } from "@ringtide/http";

/** Holds the values of the longest statement, even if JSON escapes each character. */
const MAX_LENGTH = 8 * MAX_STATEMENT_LENGTH;
/** Each value may be a list or an object, and follows a comma. The rest is for the other fields of a request. */
const MAX_ITEMS = 3 * MAX_PARAMETER_VALUES + 100;

/** Checks the size of `json` before it parses it. `what` names it in errors. */
export function readJson(json: string, what: string): unknown {
  if (json.length > MAX_LENGTH)
    throw new RingtideError("REQUEST_INVALID", `${what} has more than ${MAX_LENGTH} characters`);
  new JsonShape(MAX_ITEMS).check(utf8Bytes(json));
  try {
    return parseExactJson(json);
  } catch (error) {
    throw new RingtideError("REQUEST_INVALID", `${what} is not valid JSON: ${whyNotJson(error)}`);
  }
}

/** `params` comes from `readJson`. Without it, the statement has no placeholders, and `$` may be part of a name. */
export function boundSqlOf(sql: string, params: unknown): BoundSql {
  return params === undefined ? { sql, bound: [] } : bindParameters(sql, parametersOfJson(params));
}
