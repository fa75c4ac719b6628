/** The SQLSTATE codes that the gateway itself reports. Errors of the engines may have others. */
export const SqlState = {
  protocolViolation: "08P01",
  featureNotSupported: "0A000",
  invalidEncoding: "22021",
  invalidParameterValue: "22023",
  badFileFormat: "22P04",
  activeTransaction: "25001",
  readOnly: "25006",
  noTransaction: "25P01",
  failedTransaction: "25P02",
  undefinedStatement: "26000",
  invalidAuthorization: "28000",
  invalidPassword: "28P01",
  undefinedCursor: "34000",
  undefinedSavepoint: "3B001",
  unknownDatabase: "3D000",
  noPrivilege: "42501",
  syntaxError: "42601",
  undefinedObject: "42704",
  undefinedTable: "42P01",
  indeterminateDatatype: "42P18",
  undefinedParameter: "42P02",
  duplicateCursor: "42P03",
  duplicateStatement: "42P05",
  outOfMemory: "53200",
  tooManyConnections: "53300",
  limitExceeded: "54000",
  tooManyColumns: "54011",
  fixedSetting: "55P02",
  queryCanceled: "57014",
  shutdown: "57P01",
  systemError: "58000",
  internalError: "XX000",
} as const;

export const READ_ONLY = "this server is read-only: to write, send Ringtide's SQL to /sql on a node";

export interface ErrorDetails {
  readonly detail?: string | undefined;
  readonly hint?: string | undefined;
  /** The place in the statement, in characters from 1. */
  readonly position?: number | undefined;
  readonly routine?: string;
}

/** An error that the client receives as an ErrorResponse. */
export class SqlError extends Error {
  readonly state: string;
  readonly details: ErrorDetails;

  constructor(state: string, message: string, details: ErrorDetails = {}) {
    super(message);
    this.state = state;
    this.details = details;
  }
}

export function fail(state: string, message: string, details?: ErrorDetails): never {
  throw new SqlError(state, message, details);
}

export function unsupported(subject: string, hint?: string): never {
  return fail(SqlState.featureNotSupported, `${subject} is not supported`, { hint });
}
