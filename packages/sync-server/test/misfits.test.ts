import { RingtideError } from "@ringtide/common";
import type { ImportItem } from "@ringtide/engine";
import type { SyncRefused } from "@ringtide/proto";
import { columnFromValues, DataType, encodeBlock, NEWEST_ENCODER_VERSION, timesFromNumbers } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { Misfits } from "../src/misfits.ts";

/** Refusals of types need nothing of it. */
const CLUSTER = {} as Parameters<Misfits["learn"]>[2];

function refusalOf(device: string, count: number): RingtideError {
  const refused = Array.from({ length: count }, (_, i) => ({ path: `${device}.s${i}`, want: "BOOLEAN" }));
  return new RingtideError("TYPE_MISMATCH", "another type", { details: { refused } });
}

function rowOf(device: string): ImportItem {
  const columns = [columnFromValues(DataType.DOUBLE, [1])];
  const block = encodeBlock({ rows: 1, times: timesFromNumbers([1]), columns });
  return { kind: "rows", place: { major: 2, minor: 1 }, device, measurements: ["s0"], block };
}

it("remembers what each group has refused of an entry, however much that is, and forgets only between entries", () => {
  const misfits = new Misfits();
  const items = [rowOf("root.a.d"), rowOf("root.b.d")];
  const leftOut: SyncRefused[] = [];
  expect(misfits.learn(refusalOf("root.a.d", 50_001), items, CLUSTER)).toBe(true);
  expect(misfits.learn(refusalOf("root.b.d", 1), items, CLUSTER)).toBe(true);
  expect(misfits.fit(items, NEWEST_ENCODER_VERSION, leftOut)).toEqual([]);
  expect(leftOut.map(({ path }) => path)).toEqual(["root.a.d.s0", "root.b.d.s0"]);
  misfits.forgetIfMany();
  expect(misfits.fit(items, NEWEST_ENCODER_VERSION, leftOut)).toEqual(items);
});
