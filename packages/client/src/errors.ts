import { type ErrorCode as Code, ERRORS, isErrorCode, type RingtideError } from "@ringtide/common";

/** An error code. `docs/errors.md` explains each one. */
export type ErrorCode = Code;

/** The codes as values, for completion in an editor: `ErrorCode.OUTCOME_UNKNOWN` is `"OUTCOME_UNKNOWN"`. */
export const ErrorCode = Object.fromEntries(Object.keys(ERRORS).map((code) => [code, code])) as {
  readonly [C in Code]: C;
};

/**
 * Tests whether `error` comes from this library or a node and, if `codes` are given, has one of them. Unlike
 * `instanceof`, this also works if the application has loaded the library twice.
 *
 * ```ts
 * try {
 *   await session.insert(tablet);
 * } catch (error) {
 *   if (!isRingtideError(error, "OUTCOME_UNKNOWN")) throw error;
 *   await session.insert(tablet); // writing the same rows again is harmless
 * }
 * ```
 */
export function isRingtideError<C extends Code = Code>(
  error: unknown,
  ...codes: readonly C[]
): error is RingtideError & { readonly code: C } {
  if (!(error instanceof Error) || error.name !== "RingtideError") return false;
  const { code } = error as Partial<RingtideError>;
  return typeof code === "string" && isErrorCode(code) && (codes.length === 0 || codes.some((one) => one === code));
}
