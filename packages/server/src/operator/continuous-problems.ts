import { durationText } from "@ringtide/common";
import type { Problem, Remark } from "@ringtide/proto";
import type { ContinuousState } from "@ringtide/session";
import type { Evidence } from "./facts.ts";

/** The limit on queries that are named, since one cause often affects many. */
const MAX_NAMED = 10;
/** The number of consecutive empty runs that counts as a problem. One or two are normal. */
const MIN_EMPTY_RUNS = 3;
const SHOW_QUERIES = ["SHOW CONTINUOUS QUERIES"];

/** Finds problems with continuous queries. Queries that only wait for read-only mode to end are not reported. */
export function continuousProblems({ continuousQueries = [] }: Evidence): readonly Problem[] {
  const stopped = continuousQueries.filter(({ state }) => state === "standing still");
  const late = continuousQueries.filter(({ state, isLate }) => isLate && (state === "behind" || state === "retrying"));
  const idle = continuousQueries.filter(
    ({ output }) => output?.targets === 0 || (output?.emptyRuns ?? 0) >= MIN_EMPTY_RUNS,
  );
  const inexact = continuousQueries.filter(({ inexactness }) => inexactness !== undefined);
  const unrepaired = continuousQueries.filter((query) => query.unrepaired !== undefined);
  const skipping = continuousQueries.filter(({ omission }) => omission !== undefined && omission.isRemark !== true);
  const waiting = ({ name }: ContinuousState) => {
    const [first, ...others] = continuousQueries.filter(({ waitsFor }) => waitsFor?.order.name === name);
    if (first === undefined) return "";
    return `; ${first.name} ${others.length === 0 ? "waits" : `and ${others.length} more wait`} for it`;
  };
  return [
    ...named(stopped, (query) => `is stalled: ${query.error}${waiting(query)}`).map((text) => ({
      problem: "continuous-query-stands-still",
      text,
      advice:
        "fix the cause and the query resumes automatically, or use DROP CONTINUOUS QUERY (docs/continuous-queries.md)",
      commands: SHOW_QUERIES,
    })),
    ...named(late, ({ lagMs, state, error }) => {
      return `is ${durationText(lagMs)} behind${state === "retrying" ? `: ${error}` : ""}`;
    }).map((text) => ({
      problem: "continuous-query-behind",
      text,
      advice: "if the lag in SHOW CONTINUOUS QUERIES grows, make the query read less or run less often, or use DISCARD",
      commands: SHOW_QUERIES,
    })),
    ...named(skipping, ({ omission }) => omission?.text ?? "").map((text) => ({
      problem: "continuous-query-skips-series",
      text,
      advice:
        "it writes all other series. Correct the sender and the series, or exclude them from the query; skipped targets are then filled in (docs/continuous-queries.md)",
      commands: SHOW_QUERIES,
    })),
    ...named(idle, ({ output }) =>
      output?.targets === 0 ? "matches no series" : `has written no points in its ${output?.emptyRuns} runs`,
    ).map((text) => ({
      problem: "continuous-query-never-writes",
      text,
      advice: "run its SELECT to check the paths and conditions",
      commands: SHOW_QUERIES,
    })),
    ...named(unrepaired, ({ unrepaired: text = "" }) => text.replace(/^its/, "reports that its")).map((text) => ({
      problem: "continuous-query-unrepaired",
      text,
      advice:
        "if all their source rows exist, use REFRESH CONTINUOUS QUERY; otherwise correct them with SELECT INTO or INSERT, and keep source rows for longer than they can be late (docs/continuous-queries.md)",
      commands: SHOW_QUERIES,
    })),
    ...named(inexact, ({ inexactness = "" }) => inexactness).map((text) => ({
      problem: "continuous-query-inexact",
      text,
      advice: "its target differs from the result of its SELECT; to change a query, drop it and create it again",
      commands: SHOW_QUERIES,
    })),
  ];
}

/** Unrelated devices may use one name for a text and a number, so what `avg(*)` skips need not be a mistake. */
export function continuousRemarks({ continuousQueries = [] }: Evidence): readonly Remark[] {
  const skipping = continuousQueries.filter(({ omission }) => omission?.isRemark === true);
  return named(skipping, ({ omission }) => omission?.text ?? "").map((text) => ({
    remark: "continuous-query-skips-series",
    text,
    advice: "if these series should be numbers, correct their sender and replace them (docs/continuous-queries.md)",
  }));
}

function named(states: readonly ContinuousState[], say: (state: ContinuousState) => string): readonly string[] {
  const texts = states.slice(0, MAX_NAMED).map((state) => `continuous query ${state.name} ${say(state)}`);
  const more = states.length - MAX_NAMED;
  return more > 0 ? [...texts, `the same applies to ${more} more continuous queries`] : texts;
}
