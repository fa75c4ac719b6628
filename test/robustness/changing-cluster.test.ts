import { isFull, SEED } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { CASES, type CaseName, changeWithKill } from "./changing-cluster.ts";

const ALL = Object.keys(CASES) as CaseName[];
/** A short run kills a leader between the steps of a split, when most parts of a change are in progress. */
const SHORT: readonly CaseName[] = ["split-leader"];

it.each(isFull ? ALL : SHORT)(
  "loses and duplicates no row when a node is killed during a membership change: %s",
  {
    timeout: 600_000,
  },
  async (name) => {
    const { problems, ...result } = await changeWithKill(name, SEED);
    console.log(JSON.stringify(result));
    expect(problems, `SEED=${SEED}`).toEqual([]);
  },
);
