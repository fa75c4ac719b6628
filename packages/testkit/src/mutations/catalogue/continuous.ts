import type { Mutation } from "../mutation.ts";

const RUNNER = "packages/session/src/continuous/runner.ts";

const ALL: readonly Mutation[] = [
  {
    name: "progress-before-points",
    file: RUNNER,
    pattern: "    const outcome = await computeRun(",
    replacement: "    assignment.done(border, schedule);\n    const outcome = await computeRun(",
    what: "a run of a continuous query counts as done before its points are written",
  },
  {
    name: "no-numbering-by-assignment",
    file: "packages/session/src/continuous/assignment.ts",
    pattern: "new WriteNumbers(this.session, attempt * WRITES_PER_ATTEMPT)",
    replacement: "new WriteNumbers(attempt * 1000 + place)",
    what: "each attempt writes in a session of its own, so groups take what a replaced node sends late",
  },
  {
    name: "no-wait-for-sources",
    file: RUNNER,
    pattern: "const slowest = this.#upstream.slowestFor(definition);",
    replacement: "const slowest = [this.#upstream.slowestFor(definition)].at(1);",
    what: "a continuous query runs before the query that writes its source",
  },
  {
    name: "runs-by-one-clock",
    file: RUNNER,
    pattern: "const now = cluster.time.nowTicks();",
    replacement: "const now = BigInt(clock.wallMs()) * TICKS_PER_MS[this.#options.precision];",
    what: "a continuous query runs when the clock of its own node says so",
  },
];

/** When continuous queries run, and what they write. */
export const CONTINUOUS_MUTATIONS = ALL.map((mutation): Mutation => ({ ...mutation, scenario: "continuous" }));
