import type { Mutation } from "../mutation.ts";

const RUNNER = "packages/session/src/continuous/runner.ts";
const RUNS = "packages/session/src/continuous/query-runs.ts";

const POLL = "packages/session/src/continuous/change-poll.ts";
const REPAIRS = "packages/session/src/continuous/repairs.ts";
const TASK = "packages/session/src/continuous/repair-task.ts";
const HORIZONS = "packages/session/src/continuous/horizons.ts";

const ALL: readonly Mutation[] = [
  {
    name: "progress-before-points",
    file: RUNS,
    pattern: "    attempt.tried = border;",
    replacement: "    assignment.done(border, definition.schedule);",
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
  {
    name: "position-after-the-repair",
    file: REPAIRS,
    pattern: 'if (this.#queue.length > 0 || this.#tasks.has("changes")) return;',
    replacement: 'if (this.#queue.length > 0 || this.#tasks.has("changes")) return void this.#pending.take(1n);',
    what: "a continuous query skips the changes that arrive during a repair",
  },
  {
    name: "position-saved-before-the-repair",
    file: REPAIRS,
    pattern: "    this.#position = position;",
    replacement: "    this.#position = position;\n    this.#assignment.update({ position });",
    what: "a continuous query saves its position before the changes up to it are repaired",
  },
  {
    name: "deletions-not-repaired",
    file: POLL,
    pattern: '({ kind }) => kind === "delete"',
    replacement: "() => false",
    what: "continuous queries ignore deletions",
  },
  {
    name: "trim-repaired-as-a-deletion",
    file: "packages/cluster/src/data/removals.ts",
    pattern: "return removesNoTrim ? undefined : command;",
    replacement: 'return command.kind === "deleteData" ? undefined : command;',
    what: "a trim counts as a deletion, so a repair removes the results of its rows",
  },
  {
    name: "empty-windows-keep-results",
    file: "packages/session/src/continuous/repair-slice.ts",
    pattern: "    await removeResults(options, parts, slice, stale);",
    replacement: "",
    what: "a repair leaves the results of windows that have become empty",
  },
  {
    name: "only-changed-windows-repaired",
    file: TASK,
    pattern: "end: end ?? limits.end,",
    replacement: "end: changed.end,",
    what: "a repair omits the later windows that depend on a changed row",
  },
  {
    name: "meters-reach-only-forward",
    file: TASK,
    pattern: "start: before?.start ?? changed.start,",
    replacement: "start: changed.start,",
    what: "a reading of a meter repairs no earlier window",
  },
  {
    name: "horizon-ignored",
    file: HORIZONS,
    pattern: "    const horizons = isDatabase ? ofDatabases : ofDevices;",
    replacement: '    if (path !== "") return NO_HORIZONS;\n    const horizons = isDatabase ? ofDatabases : ofDevices;',
    what: "a repair replaces results whose rows were removed for their age",
  },
  {
    name: "previous-point-removed",
    file: "packages/session/src/continuous/neighbors.ts",
    pattern: "if (horizons.highest === undefined) return result;",
    replacement: "if (start < end) return result;",
    what: "a repair replaces a result that needs a removed earlier point",
  },
  {
    name: "no-fence-at-a-takeover",
    file: "packages/session/src/continuous/assignment.ts",
    pattern: "    await this.numbers.write((id) => changes.fence(id));",
    replacement: "",
    what: "a node that takes over a continuous query does not fence the writes of the former one",
  },
  {
    name: "repeated-runs-remove-nothing",
    file: "packages/session/src/continuous/repair-slice.ts",
    pattern: "const stale = comparison.findStale();",
    replacement: "const stale = slice.isMissed ? new Map() : comparison.findStale();",
    what: "the runs that are repeated after a takeover remove no results",
  },
];

/** Bugs in the scheduling and the writes of continuous queries. */
export const CONTINUOUS_MUTATIONS = ALL.map((mutation): Mutation => ({ ...mutation, scenario: "continuous" }));
