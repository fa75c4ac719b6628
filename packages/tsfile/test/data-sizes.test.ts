import { type EncoderVersion, encodeBlock } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { COLUMNS, makeBatches, ROWS } from "../../../bench/support/batches.ts";
import { KINDS } from "../../../bench/support/data-kinds.ts";

/**
 * The maximum bytes per value for each kind of data: the measured size plus 2%. A change that needs more must be
 * justified.
 */
const MOST_BYTES: Readonly<Record<string, number>> = {
  walk: 1.26,
  "walk-6-decimals": 3,
  "full-entropy": 8.22,
  sine: 3.59,
  thirds: 0.26,
  weather: 0.56,
  jittered: 1.33,
  sparse: 0.37,
  "float-walk": 0.83,
  integers: 1.34,
  counter: 0.57,
  "long-counter": 1.36,
  booleans: 0.15,
  words: 0.5,
  texts: 15.42,
  "floats-as-doubles": 2.12,
  "noisy-floats": 3.17,
  scaled: 1.25,
  ratios: 1.62,
  pages: 0.98,
  codes: 0.47,
  "set-point": 0.11,
  switch: 0.043,
  "log-lines": 47.1,
};

describe("blocks stay small", () => {
  it.each(Object.keys(KINDS))("%s", (kind) => {
    const batches = makeBatches(kind, 4);
    const bytes = batches.reduce((sum, batch) => sum + encodeBlock(batch).length, 0);
    expect(bytes / (batches.length * ROWS * COLUMNS)).toBeLessThanOrEqual(MOST_BYTES[kind] ?? 0);
  });

  it.each(["floats-as-doubles", "scaled", "log-lines"])(
    "%s: a compaction saves over 55% of version 2's bytes",
    (kind) => {
      const bytesIn = (version: EncoderVersion) =>
        makeBatches(kind, 1).reduce((sum, batch) => sum + encodeBlock(batch, version, { isThorough: true }).length, 0);
      expect(bytesIn(3) / bytesIn(2)).toBeLessThan(0.45);
    },
  );
});
