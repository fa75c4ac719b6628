import { expect, test } from "vitest";
import { alignmentOf } from "../src/pushdown/times.ts";

test.each([
  ["Asia/Kathmandu", 15, "1969-12"],
  // Clocks changed at 00:01 until then.
  ["America/St_Johns", 15, "2011-03-13T03:45"],
  // The offset was -00:44:30 until then.
  ["Africa/Monrovia", 60, "1972-01-07T01:00"],
])("%s fits windows of %i minutes from %s on", (zone, minutes, from) => {
  const alignment = alignmentOf(zone);
  expect(alignment?.stepUs).toBe(BigInt(minutes) * 60_000_000n);
  expect(new Date(Number(alignment?.fromUs) / 1000).toISOString()).toContain(from);
});

test.each(["EST", "+05:00", "No/Where"])("no window is assumed to fit the zone %s", (zone) => {
  expect(alignmentOf(zone)).toBeUndefined();
});
