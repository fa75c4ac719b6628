import { asRingtideError, type ErrorCode, RingtideError } from "@ringtide/common";
import { type DialectName, refusedIn } from "@ringtide/session";
import { applyReplacement } from "./apply-errors.ts";
import type { Address, Status } from "./generated/messages.ts";
import { ruleReplacement, withSentence } from "./sentences.ts";

const SUCCESS_CODE = 200;
export const SUCCESS: Status = { code: SUCCESS_CODE, message: "" };

export function success(message: string): Status {
  return { code: SUCCESS_CODE, message };
}

/**
 * A success status with the address of a better node for further writes to the device. IoTDB has a separate code for
 * this, but some clients treat it as an error, and all that support redirects look at the address.
 */
export function redirected(redirect: Address | undefined): Status {
  return redirect === undefined ? SUCCESS : { ...SUCCESS, redirect };
}

/** IoTDB renumbered its status codes in 1.0. Since then, 400 means success. */
const LATER_CODES: Partial<Record<ErrorCode, number>> = {
  UNSUPPORTED: 300,
  VALUE_OUT_OF_RANGE: 507,
  TYPE_MISMATCH: 507,
  STORAGE_GROUP_NOT_FOUND: 500,
  STORAGE_GROUP_EXISTS: 501,
  SERIES_EXISTS: 503,
  ALIAS_EXISTS: 505,
  PROPERTY_INVALID: 507,
  DEADBAND_INVALID: 303,
  PATH_NOT_FOUND: 508,
  PATH_INVALID: 509,
  READ_ONLY: 600,
  TEMPLATE_LIMIT: 510,
  SERIES_LIMIT: 507,
  SQL_SYNTAX: 700,
  SQL_SEMANTIC: 701,
  CONFIG_INVALID_VALUE: 703,
  STATEMENT_UNKNOWN: 714,
  QUERY_CANCELLED: 715,
  QUERY_TIMEOUT: 720,
  UNAUTHENTICATED: 801,
  SESSION_UNKNOWN: 802,
  NO_PERMISSION: 803,
  ACCESS_NOT_FOUND: 804,
  ACCESS_EXISTS: 805,
  CONTINUOUS_QUERY_NOT_FOUND: 1400,
  CONTINUOUS_QUERY_EXISTS: 1402,
  INTERNAL: 305,
};

interface Codes {
  /** The code for an invalid call. */
  readonly execute: number;
  /** The code for a request whose parts have their own statuses. */
  readonly multiple: number;
  readonly partlyRefused: number;
  readonly ofError: (error: RingtideError) => number;
}

const EARLIER: Codes = {
  execute: 400,
  multiple: 506,
  partlyRefused: 313,
  // The only value that a client sets is its time zone.
  ofError: ({ code, spec }) => (code === "CONFIG_INVALID_VALUE" ? 403 : spec.iotdb),
};
/**
 * Clients from 1.0 on treat 400 as success, and some omit their version on reconnect. They then look like 0.12 clients,
 * so no 0.12 client gets a 400.
 */
const OLDEST: Codes = {
  ...EARLIER,
  execute: 411,
  ofError: (error) => {
    const code = EARLIER.ofError(error);
    return code === EARLIER.execute ? 411 : code;
  },
};
const LATER: Codes = {
  execute: 301,
  multiple: 302,
  partlyRefused: 507,
  ofError: ({ code }) => LATER_CODES[code] ?? 301,
};

const CODES: Readonly<Record<DialectName, Codes>> = {
  ringtide: EARLIER,
  "iotdb-0.12": OLDEST,
  "iotdb-0.13": EARLIER,
  "iotdb-1": LATER,
};

/** IoTDB's own wording, which clients look for. Do not reword any capitalized text in this file. */
const WORDS: Partial<Record<ErrorCode, (error: RingtideError) => string>> = {
  SQL_SYNTAX: ({ message }) => `Error occurred while parsing SQL to physical plan: ${message}`,
  SQL_SEMANTIC: (error) => `Error occurred while parsing SQL to physical plan: ${withSentence(error)}`,
  PROPERTY_INVALID: withSentence,
  PATH_NOT_FOUND: ({ message, details: { path } }) =>
    typeof path === "string" ? `Path [${path}] does not exist` : message,
  UNAUTHENTICATED: () => "Authentication failed.",
  NO_PERMISSION: ({ message, details: { privilege } }) =>
    `No permissions for this operation, ${typeof privilege === "string" ? `please add privilege ${privilege}` : message}`,
  READ_ONLY: ({ message }) => `Database is read-only, and does not accept non-query operation now: ${message}`,
  QUERY_TOO_LARGE: ({ message }) => `Error occurred in query process: ${message}`,
};

/** IoTDB reports an INTO target with an incompatible type as a semantic error. */
function asIotdbHasIt(error: RingtideError): RingtideError {
  const { path, have, want, column } = error.details;
  if (error.code !== "TYPE_MISMATCH" || typeof column !== "string") return error;
  const [target, source] = [`${String(path)}[${String(want)}]`, `${column}[${String(have)}]`];
  return new RingtideError(
    "SQL_SEMANTIC",
    `The data type of target path (${target}) is not compatible with the data type of source column (${source}).`,
  );
}

/** Builds the statuses that the clients of one release understand. */
export class Statuses {
  readonly #codes: Codes;

  constructor(dialect: DialectName) {
    this.#codes = CODES[dialect];
  }

  of(error: unknown): Status {
    const known = asIotdbHasIt(asRingtideError(error));
    const { code, message, spec } = known;
    const theirs = ruleReplacement(known) ?? applyReplacement(known);
    if (theirs?.codes !== undefined) {
      const [earlier, later] = theirs.codes;
      return { code: this.#codes === LATER ? later : earlier, message: theirs.message };
    }
    return {
      code: refusedIn(error) === undefined ? this.#codes.ofError(known) : this.#codes.partlyRefused,
      message: theirs?.message ?? WORDS[code]?.(known) ?? message,
      ...(spec.retryable && spec.outcomeKnown && { needsRetry: true }),
    };
  }

  /** Combines the statuses of a request's parts. */
  ofParts(parts: readonly Status[]): Status {
    const failed = parts.filter(({ code }) => code !== SUCCESS_CODE);
    if (failed.length === 0) return SUCCESS;
    const status = { code: this.#codes.multiple, message: failed.map(({ message }) => message).join("; "), parts };
    // A client retries the whole request, which is pointless if any part is invalid.
    return failed.every(({ needsRetry }) => needsRetry) ? { ...status, needsRetry: true } : status;
  }

  /** Rejects a call that is invalid regardless of the cluster's data. */
  refusal(message: string): Status {
    return { code: this.#codes.execute, message };
  }

  /** Before IoTDB 1.0, a batch may not contain queries. */
  queryInBatch(): Status {
    return { code: 405, message: "Query statement not allowed in a batch." };
  }
}

export function notLoggedIn(): RingtideError {
  return new RingtideError(
    "SESSION_UNKNOWN",
    "Log in failed. Either you are not authorized or the session has timed out.",
  );
}
