import { amount, seeds } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { REPORTED_GUESS, runBatch } from "./batch.ts";
import { Coverage } from "./history.ts";
import { STEP_NAMES } from "./steps.ts";

/*
 * Random histories across features, compared with one model. SEEDS sets their number, and NODES the size of the cluster.
 * Many seeds need TESTS=full, which lifts the time limit. A single seed prints its history:
 *
 *   SEED=4711 SEEDS=1 NODES=1 npm run test:e2e -- e2e/model
 */

const SEEDS = seeds(Number(process.env["SEEDS"] ?? amount(10, 120)));
const SEEDS_PER_BATCH = 100;
/** Fewer seeds may miss a rare step by chance. */
const MIN_SEEDS_FOR_COVERAGE = 100;

const REQUIRED_COVERAGE = [
  ...STEP_NAMES,
  "undone TTL changes",
  "omitted policies that were named",
  "undo below a later deletion",
  ...["SQL", "SQL, by tag", "InfluxQL", "tables", "continuous query", "export", "archive"].map(
    (reader) => `points in ${reader}`,
  ),
  ...["sync", "restore", "restore --into"].flatMap((reader) =>
    ["", ", by tag", ", default policy"].map((part) => `points in ${reader}${part}`),
  ),
];

const coverage = new Coverage();

for (const [index, batch] of Map.groupBy(SEEDS, (_, at) => Math.floor(at / SEEDS_PER_BATCH))) {
  const nodes = Number(process.env["NODES"] ?? (index % 5 === 1 ? 3 : 1));
  it(`all features equal the model: seeds ${batch[0]} to ${batch.at(-1)}, ${nodes}-node cluster`, async () => {
    const [first] = await runBatch({ seeds: batch, nodes, rounds: 3, coverage });
    if (SEEDS.length === 1) console.log(first?.log.join("\n"));
  });
}

it.runIf(SEEDS.length >= MIN_SEEDS_FOR_COVERAGE)(
  "each step has had an effect, and each comparison has seen points",
  () => {
    console.log(
      Array.from(coverage, ([name, count]) => `${name}: ${count}`)
        .sort()
        .join("\n"),
    );
    expect(REQUIRED_COVERAGE.filter((name) => !coverage.get(name))).toEqual([]);
    expect(coverage.get(REPORTED_GUESS) ?? 0).toBeLessThanOrEqual(SEEDS.length / 50);
  },
);
