import { RingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { Statuses, SUCCESS } from "../src/status.ts";

it("a status requests a retry only if nothing was done and a retry can help", () => {
  const statuses = new Statuses("iotdb-1");
  const [busy, unsure, wrong] = (["OVERLOADED", "WRITE_TIMEOUT", "TYPE_MISMATCH"] as const).map((code) =>
    statuses.of(new RingtideError(code, "no")),
  );
  expect([busy, unsure, wrong].map((status) => status?.needsRetry)).toEqual([true, undefined, undefined]);
  const again = (...parts: readonly (typeof busy)[]) =>
    statuses.ofParts(parts.map((part) => part ?? SUCCESS)).needsRetry;
  expect([again(SUCCESS, busy), again(busy, wrong), again(SUCCESS)]).toEqual([true, undefined, undefined]);
});

it("a message begins with IoTDB's sentence where clients look for one", () => {
  const messageOf = (message: string, details = {}) =>
    new Statuses("iotdb-0.13").of(new RingtideError("SQL_SEMANTIC", message, { details })).message;
  const start = "Error occurred while parsing SQL to physical plan: ";
  const ours = "SOFFSET 5 is past the last column: the result has 2";
  expect(messageOf(ours, { rule: "columnOffsetRange", skipped: 5, columns: 2 })).toBe(
    `${start}The value of SOFFSET (5) is equal to or exceeds the number of sequences (2) that can actually be returned. ${ours}`,
  );
  expect(messageOf("something else")).toBe(`${start}something else`);
});

it("keeps the message of an error that wraps another and adds to it", () => {
  const details = { rule: "encodingOfType", path: "root.a.s", encoding: "RLE", type: "TEXT" };
  const cause = new RingtideError("PROPERTY_INVALID", "wrong encoding", { details });
  const wrapped = new RingtideError(cause.code, "wrong encoding, after 5 points", { details, cause });
  const statuses = new Statuses("iotdb-1");
  expect(statuses.of(cause).message).toBe("encoding RLE does not support TEXT");
  expect(statuses.of(wrapped).message).toBe(wrapped.message);
});
