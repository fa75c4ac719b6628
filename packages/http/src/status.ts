import { type ErrorCode, isTransient, type RingtideError } from "@ringtide/common";

const STATUSES: Partial<Record<ErrorCode, number>> = {
  UNAUTHENTICATED: 401,
  NO_PERMISSION: 403,
  TABLET_TOO_LARGE: 413,
  INTERNAL: 500,
};

/** Returns the delay that admission control has chosen for a write. Other errors have delays for the client library. */
export function retryAfterMsOf({ details }: RingtideError): number | undefined {
  return details["isShed"] === true ? Number(details["retryAfterMs"]) : undefined;
}

/** Returns 503 for an error that may pass, and 4xx for one that cannot. Senders drop a batch on 4xx. */
export function statusOf(error: RingtideError): number {
  return STATUSES[error.code] ?? (isTransient(error) ? 503 : 400);
}
