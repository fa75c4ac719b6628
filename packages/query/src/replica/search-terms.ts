/* The terms of `TIMESERIES CONTAINS ALL (…)`. Each looks at the device's path once, and at its series only if needed. */

import type { SearchTerms } from "@ringtide/sql";
import { storedTagOf, tagOf } from "../operators/series-tags.ts";
import type { RunFilter } from "./series-runs.ts";

export function termsFilter({ words, tags }: SearchTerms): RunFilter {
  const filters = [
    ...tags.map(([key, value]) => tagFilter(key, value)),
    ...words.map((word) => wordFilter(word, true)),
  ];
  return (run, device) => {
    let left = run;
    for (const filter of filters) if (left.length > 0) left = filter(left, device);
    return left;
  };
}

/** Keeps the series whose path contains the text, ignoring case. With `readsAliases`, an alias counts as a last name. */
export function wordFilter(text: string, readsAliases: boolean): RunFilter {
  const word = text.toLowerCase();
  // A word with a dot may begin in the device's path and end in the series' name.
  const splits = Array.from(
    word.matchAll(/\./g),
    ({ index }) => [word.slice(0, index), word.slice(index + 1)] as const,
  );
  return (run, device) => {
    const path = device.toLowerCase();
    if (path.includes(word)) return run;
    const open = splits.filter(([head]) => path.endsWith(head));
    const fits = (name: string): boolean =>
      name.includes(word) || (open.length > 0 && open.some(([, tail]) => name.startsWith(tail)));
    return run.filter(
      ({ measurement, alias }) =>
        fits(measurement.toLowerCase()) || (readsAliases && alias !== undefined && fits(alias.toLowerCase())),
    );
  };
}

function tagFilter(key: string, value: string): RunFilter {
  return (run, device) => {
    const inPath = tagOf({ device }, key);
    return run.filter((series) => (storedTagOf(series, key) ?? inPath) === value);
  };
}
