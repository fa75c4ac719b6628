import { expect, it } from "vitest";
import { ErrorCode, isRingtideError, RingtideError } from "../src/index.ts";

it("isRingtideError recognizes errors, their codes, and errors of a second copy of the library", () => {
  const error: unknown = new RingtideError("NO_LEADER", "none");
  expect(isRingtideError(error)).toBe(true);
  expect(isRingtideError(error, "NO_LEADER", "OUTCOME_UNKNOWN")).toBe(true);
  expect(isRingtideError(error, ErrorCode.OUTCOME_UNKNOWN)).toBe(false);
  expect(isRingtideError(Object.assign(new Error("none"), { name: "RingtideError", code: "NO_LEADER" }))).toBe(true);
  for (const other of [new Error("x"), Object.assign(new Error("x"), { code: "NO_LEADER" }), undefined, "NO_LEADER"])
    expect(isRingtideError(other)).toBe(false);
});
