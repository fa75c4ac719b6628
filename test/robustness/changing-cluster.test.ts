import { isFull, SEED } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { CASES, type CaseName, changeWithKill } from "./changing-cluster.ts";

const ALL = Object.keys(CASES) as CaseName[];
/** A leader that dies between the steps of a split: most of what a change needs is under way then. */
const SHORT: readonly CaseName[] = ["split-leader"];

it.each(isFull ? ALL : SHORT)(
  "keeps every row once when a node is killed while the cluster changes: %s",
  {
    timeout: 600_000,
  },
  async (name) => {
    const { problems, ...result } = await changeWithKill(name, SEED);
    console.log(JSON.stringify(result));
    expect(problems, `SEED=${SEED}`).toEqual([]);
  },
);
