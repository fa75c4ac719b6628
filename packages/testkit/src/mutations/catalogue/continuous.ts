import type { Mutation } from "../mutation.ts";

const RUNNER = "packages/session/src/continuous/runner.ts";

const ALL: readonly Mutation[] = [
  {
    name: "progress-before-points",
    file: RUNNER,
    pattern: "    await this.#parts.into.run(",
    replacement: "    assignment.done(border, schedule);\n    await this.#parts.into.run(",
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
    name: "runs-by-one-clock",
    file: RUNNER,
    pattern: "const now = cluster.time.nowTicks();",
    replacement: "const now = ticksOf(clock.wallMs(), this.#options.precision);",
    what: "a continuous query runs when the clock of its own node says so",
  },
];

/** When continuous queries run, and what they write. */
export const CONTINUOUS_MUTATIONS = ALL.map((mutation): Mutation => ({ ...mutation, scenario: "continuous" }));
