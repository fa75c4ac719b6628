import { ANYTHING, CONDITIONS, NUMBERS } from "./data-types.ts";
import type { FunctionEntries } from "./entry.ts";

const maxAge = { kind: "number", isDuration: true, least: 1, default: "none" } as const;
const rollover = { kind: "number", least: 1, default: "none" } as const;
const HOLDS = { parameters: { maxAge }, positional: "maxAge" } as const;
const METER = {
  ...HOLDS,
  takes: [NUMBERS],
  parameters: { maxAge, rollover, maxRate: { kind: "text", default: "none" } },
} as const;

/** Functions for which a value holds until the next one. They also read the last point before the time range. */
export const HELD_FUNCTIONS = {
  locf: {
    ...HOLDS,
    kind: "held",
    number: 0,
    takes: [ANYTHING],
    result: "input",
    about: "latest value at or before the row's time",
    example: "locf(s)",
  },
  time_weighted_avg: {
    ...HOLDS,
    kind: "aggregate",
    number: 29,
    reads: "intervals",
    takes: [NUMBERS],
    result: "DOUBLE",
    about: "mean in which each value counts for as long as it holds",
    example: "time_weighted_avg(s)",
  },
  duration: {
    ...HOLDS,
    kind: "aggregate",
    number: 30,
    reads: "intervals",
    takes: [ANYTHING],
    result: "DOUBLE",
    about: "seconds during which any value holds",
    example: "duration(s, 5m)",
  },
  duration_if: {
    ...HOLDS,
    kind: "aggregate",
    number: 31,
    reads: "intervals",
    takes: [CONDITIONS],
    result: "DOUBLE",
    about: "seconds during which the condition is true for the held values",
    example: "duration_if(s > 5)",
  },
  increase: {
    ...HOLDS,
    kind: "aggregate",
    number: 32,
    reads: "steps",
    takes: [NUMBERS],
    parameters: { maxAge, rollover },
    result: "DOUBLE",
    about: "growth of a counter, across its resets",
    example: "increase(s)",
  },
  rate: {
    ...HOLDS,
    kind: "aggregate",
    number: 33,
    reads: "steps",
    takes: [NUMBERS],
    parameters: { maxAge, rollover },
    result: "DOUBLE",
    about: "`increase` per second of the window",
    example: "rate(s)",
  },
  consumption: {
    ...METER,
    kind: "aggregate",
    number: 35,
    reads: "steps",
    result: "DOUBLE",
    about: "what a meter has counted, without its wrong readings",
    example: "consumption(s)",
  },
  meter_defect: {
    ...METER,
    kind: "held",
    number: 1,
    result: "TEXT",
    about: "why `consumption` ignores a reading, or null",
    example: "meter_defect(s)",
  },
} as const satisfies FunctionEntries;
