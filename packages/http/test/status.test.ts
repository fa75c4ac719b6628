import { ERRORS, type ErrorCode, RingtideError, upgradeRequired } from "@ringtide/common";
import { statusOf } from "@ringtide/http";
import { expect, it } from "vitest";

const status = (code: ErrorCode) => statusOf(new RingtideError(code, "for a reason"));

const OWN_STATUSES: Partial<Record<ErrorCode, number>> = {
  SUBSCRIPTION_NOT_FOUND: 404,
  SUBSCRIPTION_TOKEN_OUTDATED: 409,
  TABLET_TOO_LARGE: 413,
};

it("never answers 4xx for a failure that may pass, nor 5xx for wrong input", () => {
  for (const code of Object.keys(ERRORS) as ErrorCode[]) {
    const { retryable, outcomeKnown, judges } = ERRORS[code];
    if (retryable || !outcomeKnown) expect(status(code), code).toBe(code === "INTERNAL" ? 500 : 503);
    if (judges !== undefined) expect(status(code), code).toBe(OWN_STATUSES[code] ?? 400);
  }
  const waiting = ["DISK_FULL", "READ_ONLY", "CONSISTENCY_UNAVAILABLE", "SESSION_UNKNOWN"] as const;
  expect(waiting.map(status)).toEqual([503, 503, 503, 503]);
  expect([status("UNAUTHENTICATED"), status("NO_PERMISSION")]).toEqual([401, 403]);
});

it.each([undefined, "node 2 runs 0.6.0"])(
  "answers 503 for a missing feature, by its details or its text (%s)",
  (why) => {
    const { code, message, details } = upgradeRequired("deletedRuns", "runs can be deleted", why);
    expect(details).toEqual({ feature: "deletedRuns" });
    expect(statusOf(new RingtideError(code, "another text", { details }))).toBe(503);
    expect(statusOf(new RingtideError(code, message))).toBe(503);
    expect(status(code)).toBe(400);
    // Released nodes match this phrase.
    expect(message).toContain(" once all nodes have ");
  },
);
