import { RingtideError } from "@ringtide/common";
import type { ImportItem } from "@ringtide/engine";
import type { SyncRefused } from "@ringtide/proto";
import { columnFromValues, DataType, encodeBlock, NEWEST_ENCODER_VERSION, timesFromNumbers } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { RejectedColumns } from "../src/rejected-columns.ts";

/** Type mismatches do not use the cluster state. */
const CLUSTER = {} as Parameters<RejectedColumns["learn"]>[2];

function refusalOf(device: string, count: number): RingtideError {
  const refused = Array.from({ length: count }, (_, i) => ({ path: `${device}.s${i}`, want: "BOOLEAN" }));
  return new RingtideError("TYPE_MISMATCH", "another type", { details: { refused } });
}

function rowOf(device: string): ImportItem {
  const columns = [columnFromValues(DataType.DOUBLE, [1])];
  const block = encodeBlock({ rows: 1, times: timesFromNumbers([1]), columns });
  return { kind: "rows", place: { major: 2, minor: 1 }, device, measurements: ["s0"], block };
}

it("remembers any number of series that the groups rejected for an entry, and forgets only between entries", () => {
  const rejectedColumns = new RejectedColumns();
  const items = [rowOf("root.a.d"), rowOf("root.b.d")];
  const leftOut: SyncRefused[] = [];
  expect(rejectedColumns.learn(refusalOf("root.a.d", 50_001), items, CLUSTER)).toBe(true);
  expect(rejectedColumns.learn(refusalOf("root.b.d", 1), items, CLUSTER)).toBe(true);
  expect(rejectedColumns.fit(items, NEWEST_ENCODER_VERSION, leftOut)).toEqual([]);
  expect(leftOut.map(({ path }) => path)).toEqual(["root.a.d.s0", "root.b.d.s0"]);
  rejectedColumns.forgetIfMany();
  expect(rejectedColumns.fit(items, NEWEST_ENCODER_VERSION, leftOut)).toEqual(items);
});
