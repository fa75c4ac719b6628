import { expect, it } from "vitest";
import { PREVIOUS } from "../support/releases.ts";
import { loadCheckout, THIS_CHECKOUT } from "./checkout.ts";
import { describeDifference, differencesOf } from "./compare.ts";
import { filterQueries } from "./files.ts";
import { record } from "./record.ts";
import { readResults, resultsOf } from "./saved-results.ts";

/** The ids of the statements that the release answered wrongly, with the reasons. Each of them must differ. */
const CORRECTED: ReadonlyMap<number, string> = new Map();

const saved = readResults(PREVIOUS.commit);

it.each(["iotdb-0.12", "iotdb-0.13", "iotdb-1", "influxql"])(
  `statements in %s return the columns, rows and error codes of ${PREVIOUS.number}`,
  async (dialect) => {
    const input = filterQueries(saved.input, (query) => query.dialect === dialect);
    const ids = input.flatMap(({ queries }) => queries.map(({ id }) => id));
    // Statements that fail in both versions would be equal too.
    expect(ids.filter((id) => saved.results[id]?.error === undefined).length).toBeGreaterThan(300);

    const current = resultsOf(input, await record(await loadCheckout(THIS_CHECKOUT), input));
    const differences = differencesOf(input, saved.results, current);
    const unexpected = differences.filter(({ query }) => !CORRECTED.has(query.id));
    expect(await Promise.all(unexpected.map(describeDifference))).toEqual([]);
    const differing = new Set(differences.map(({ query }) => query.id));
    expect(ids.filter((id) => CORRECTED.has(id) && !differing.has(id))).toEqual([]);
  },
);
