/** The SQLSTATE codes that the gateway itself reports. Errors of the engines may have others. */
export const SqlState = {
  protocolViolation: "08P01",
  featureNotSupported: "0A000",
  invalidParameterValue: "22023",
  badFileFormat: "22P04",
  readOnly: "25006",
  invalidPassword: "28P01",
  unknownDatabase: "3D000",
  syntaxError: "42601",
  undefinedTable: "42P01",
  outOfMemory: "53200",
  tooManyConnections: "53300",
  limitExceeded: "54000",
  tooManyColumns: "54011",
  queryCanceled: "57014",
  systemError: "58000",
  internalError: "XX000",
} as const;

export interface ErrorDetails {
  readonly detail?: string | undefined;
  readonly hint?: string | undefined;
  /** The place in the statement, in characters from 1. */
  readonly position?: number | undefined;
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
