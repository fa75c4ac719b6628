import { type ErrorCode, RingtideError } from "@ringtide/common";

/** What the operator can do about an error. The messages of other codes already include this. */
const ADVICE: { readonly [Code in ErrorCode]?: string } = {
  UNAUTHENTICATED: "correct user and password_file of the sync client",
  NO_PERMISSION: "grant the privilege to the sync client's user on the target, or use another user",
  SOURCE_MISMATCH:
    "this cluster is a copy of another one, or was rolled back. To send everything again as a new source, start the sync client with --from-start",
  TLS_FAILED: "check tls, tls_ca and tls_unverified of the sync client",
};

/** Appends advice to the error's message, if there is any for its code. */
export function withAdvice(error: RingtideError): RingtideError {
  const advice = ADVICE[error.code];
  if (advice === undefined) return error;
  return new RingtideError(error.code, `${error.message}: ${advice}`, { details: error.details, cause: error });
}
