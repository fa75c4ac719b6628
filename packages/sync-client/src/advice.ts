import { type ErrorCode, RingtideError } from "@ringtide/common";

/** What a person may change. Other messages say it themselves. */
const ADVICE: { readonly [Code in ErrorCode]?: string } = {
  UNAUTHENTICATED: "correct user and password_file of the sync client",
  NO_PERMISSION: "have the centre grant that to the user of the sync client, or name another one",
  SOURCE_MISMATCH:
    "this cluster is a copy of another one, or was set back to an earlier state. To send everything again as a new source, start the sync client with --from-start",
  TLS_FAILED: "see tls, tls_ca and tls_unverified of the sync client",
};

/** The error with what to do about it. */
export function withAdvice(error: RingtideError): RingtideError {
  const advice = ADVICE[error.code];
  if (advice === undefined) return error;
  return new RingtideError(error.code, `${error.message}: ${advice}`, { details: error.details, cause: error });
}
