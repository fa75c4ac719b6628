import { type ErrorCode, isTransient, type RingtideError } from "@ringtide/common";
import { RETRY_AFTER_SECONDS } from "./limits.ts";

const STATUSES: Partial<Record<ErrorCode, number>> = {
  UNAUTHENTICATED: 401,
  NO_PERMISSION: 403,
  SUBSCRIPTION_NOT_FOUND: 404,
  SUBSCRIPTION_TOKEN_OUTDATED: 409,
  TABLET_TOO_LARGE: 413,
  INTERNAL: 500,
};

/** Returns the delay after OVERLOADED. Only admission control chooses one that suits HTTP senders. */
export function retryAfterMsOf({ code, details }: RingtideError): number | undefined {
  if (code !== "OVERLOADED") return undefined;
  return details["isShed"] === true ? Number(details["retryAfterMs"]) : RETRY_AFTER_SECONDS * 1000;
}

/** Returns 503 for an error that may pass, and 4xx for one that cannot. Senders drop a batch on 4xx. */
export function statusOf(error: RingtideError): number {
  return STATUSES[error.code] ?? (isTransient(error) ? 503 : 400);
}
