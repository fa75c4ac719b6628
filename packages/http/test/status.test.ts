import { ERRORS, type ErrorCode, RingtideError, requireKnownNames } from "@ringtide/common";
import { statusOf } from "@ringtide/http";
import { expect, it } from "vitest";

const status = (code: ErrorCode) => statusOf(new RingtideError(code, "for a reason"));

it("never answers 4xx for a failure that may pass, nor 5xx for wrong input", () => {
  for (const code of Object.keys(ERRORS) as ErrorCode[]) {
    const { retryable, outcomeKnown, judges } = ERRORS[code];
    if (retryable || !outcomeKnown) expect(status(code), code).toBe(code === "INTERNAL" ? 500 : 503);
    if (judges !== undefined) expect(status(code), code).toBe(code === "TABLET_TOO_LARGE" ? 413 : 400);
  }
  const waiting = ["DISK_FULL", "READ_ONLY", "CONSISTENCY_UNAVAILABLE", "SESSION_UNKNOWN"] as const;
  expect(waiting.map(status)).toEqual([503, 503, 503, 503]);
  expect([status("UNAUTHENTICATED"), status("NO_PERMISSION")]).toEqual([401, 403]);
});

it("answers 503 for a name that only a rolling upgrade holds back", async () => {
  const refused = async () => requireKnownNames(1, () => ['root.a."b""c".s']);
  expect(await refused().catch(statusOf)).toBe(503);
});
