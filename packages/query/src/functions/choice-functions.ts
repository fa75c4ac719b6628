import type { ChoiceFunctionName } from "@ringtide/sql";
import { bestOf } from "./choices/best.ts";
import {
  BUCKET_AGGREGATES,
  Buckets,
  choosing,
  type OfBuckets,
  outliers,
  outlinePoints,
  randomPoints,
} from "./choices/buckets.ts";
import type { ChooserMaker } from "./choices/chooser.ts";
import { m4 } from "./choices/m4.ts";
import { runsOf } from "./choices/runs.ts";
import type { NeighbourFunctionName } from "./neighbour-functions.ts";

type Parameters = ReadonlyMap<string, string>;

/** The whole-series functions, whose values depend on later points. Points must arrive in ascending time order. */
export const CHOICE_FUNCTIONS = {
  top_k: bestOf("greatest"),
  bottom_k: bestOf("least"),
  zero_count: runsOf("zeros", "count"),
  non_zero_count: runsOf("others", "count"),
  zero_duration: runsOf("zeros", "duration"),
  non_zero_duration: runsOf("others", "duration"),
  equal_size_bucket_random_sample: ofBuckets(
    () => 1,
    () => choosing(1, randomPoints),
  ),
  equal_size_bucket_agg_sample: ofBuckets(
    () => 1,
    (parameters) => BUCKET_AGGREGATES[parameters.get("type") as keyof typeof BUCKET_AGGREGATES],
  ),
  equal_size_bucket_m4_sample: ofBuckets(
    () => 4,
    () => choosing(4, outlinePoints),
  ),
  equal_size_bucket_outlier_sample: ofBuckets(numberIn, (parameters) =>
    choosing(numberIn(parameters), outliers(parameters.get("type") ?? "", numberIn(parameters))),
  ),
  m4,
} satisfies Record<Exclude<ChoiceFunctionName, NeighbourFunctionName | "over">, ChooserMaker>;

function numberIn(parameters: Parameters): number {
  return Number(parameters.get("number"));
}

/** Sizes the buckets so that keeping `most` points of each gives the requested proportion. */
function ofBuckets(
  most: (parameters: Parameters) => number,
  compute: (parameters: Parameters) => OfBuckets,
): ChooserMaker {
  return (_, parameters, budget) => {
    const size = most(parameters) * Math.floor(1 / Number(parameters.get("proportion")));
    return new Buckets(size, compute(parameters), budget);
  };
}
