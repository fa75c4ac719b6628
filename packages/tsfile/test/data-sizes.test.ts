import { encodeBlock } from "@ringtide/tsfile";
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
  thirds: 0.28,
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
};

describe("blocks stay small", () => {
  it.each(Object.keys(KINDS))("%s", (kind) => {
    const batches = makeBatches(kind, 4);
    const bytes = batches.reduce((sum, batch) => sum + encodeBlock(batch).length, 0);
    expect(bytes / (batches.length * ROWS * COLUMNS)).toBeLessThanOrEqual(MOST_BYTES[kind] ?? 0);
  });
});
