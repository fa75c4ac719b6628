import { expect, it } from "vitest";
import { SEED, seeds, TimedSeeds } from "../src/testing/index.ts";

it("yields all seeds if there is time", () => {
  expect([...new TimedSeeds(3, Number.POSITIVE_INFINITY)]).toEqual(seeds(3));
});

it("yields only the first seed if there is no time, and reports that", () => {
  const timed = new TimedSeeds(3, 0);
  expect([...timed]).toEqual([SEED]);
  expect(timed.summary).toBe(`1 of 3 seeds, starting at ${SEED}`);
});
