import { durationText } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import type { ContinuousState } from "@ringtide/session";
import type { Evidence } from "./facts.ts";

/** One cause often stops many. */
const MAX_NAMED = 10;

/** Those that wait for the end of the read-only mode are no problem of their own. */
export function continuousProblems({ continuousQueries = [] }: Evidence): readonly Problem[] {
  const stopped = continuousQueries.filter(({ state }) => state === "standing still");
  const late = continuousQueries.filter(({ state, isLate }) => isLate && (state === "behind" || state === "retrying"));
  return [
    ...named(stopped, ({ error }) => `stands still: ${error}`).map((text) => ({
      problem: "continuous-query-stands-still",
      text,
      advice: "remove the cause, and it goes on by itself; or DROP CONTINUOUS QUERY (docs/continuous-queries.md)",
    })),
    ...named(late, ({ lagMs, state, error }) => {
      return `is ${durationText(lagMs)} behind${state === "retrying" ? `: ${error}` : ""}`;
    }).map((text) => ({
      problem: "continuous-query-behind",
      text,
      advice: "if the lag in SHOW CONTINUOUS QUERIES grows, let it read less or run less often, or use DISCARD",
    })),
  ];
}

function named(states: readonly ContinuousState[], say: (state: ContinuousState) => string): readonly string[] {
  const texts = states.slice(0, MAX_NAMED).map((state) => `continuous query ${state.name} ${say(state)}`);
  const more = states.length - MAX_NAMED;
  return more > 0 ? [...texts, `the same holds for ${more} more continuous queries`] : texts;
}
