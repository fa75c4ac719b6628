import { asRingtideError, detailsJson, isErrorCode, parseDetails, RingtideError } from "@ringtide/common";

/** The error of one request on a stream that carries several. */
interface WireError {
  readonly errorCode: string;
  readonly errorMessage: string;
  readonly errorDetails: string;
}

export function errorToWire(error: unknown): WireError {
  const known = asRingtideError(error);
  return { errorCode: known.code, errorMessage: known.message, errorDetails: detailsJson(known) };
}

export function errorFromWire({ errorCode, errorMessage, errorDetails }: WireError): RingtideError {
  const code = isErrorCode(errorCode) ? errorCode : "INTERNAL";
  return new RingtideError(code, errorMessage, { details: parseDetails(errorDetails) });
}
