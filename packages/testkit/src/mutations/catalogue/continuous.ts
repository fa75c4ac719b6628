import type { Mutation } from "../mutation.ts";

const RUNNER = "packages/session/src/continuous/runner.ts";
const RUNS = "packages/session/src/continuous/query-runs.ts";

const ALL: readonly Mutation[] = [
  {
    name: "progress-before-points",
    file: RUNS,
    pattern: "    const outcome = await computeRun(",
    replacement: "    assignment.done(border, schedule);\n    const outcome = await computeRun(",
    what: "a continuous query run is marked done before its points are written",
  },
  {
    name: "no-numbering-by-assignment",
    file: "packages/session/src/continuous/assignment.ts",
    pattern: "new WriteNumbers(this.session, attempt * WRITES_PER_ATTEMPT)",
    replacement: "new WriteNumbers(attempt * 1000 + place)",
    what: "each attempt uses its own session, so groups accept late writes from a replaced node",
  },
  {
    name: "no-wait-for-sources",
    file: RUNS,
    pattern: "const slowest = this.#upstream.slowestFor(definition);",
    replacement: "const slowest = [this.#upstream.slowestFor(definition)].at(1);",
    what: "a continuous query runs before the query that writes its source",
  },
  {
    name: "runs-by-one-clock",
    file: RUNNER,
    pattern: "const now = cluster.time.nowTicks();",
    replacement: "const now = BigInt(clock.wallMs()) * TICKS_PER_MS[this.#options.precision];",
    what: "a continuous query is scheduled by its node's clock instead of the cluster time",
  },
];

/** Bugs in the scheduling and the writes of continuous queries. */
export const CONTINUOUS_MUTATIONS = ALL.map((mutation): Mutation => ({ ...mutation, scenario: "continuous" }));
