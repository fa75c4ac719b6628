import { amount } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { askRandomly, askStored } from "./support/questions.ts";

const QUESTIONS_PER_SEED = 20;
/** QUERY_TEST_SEED replays one seed. QUERY_TEST_RUNS sets the number of seeds. */
const replay = process.env["QUERY_TEST_SEED"];
const count = Number(process.env["QUERY_TEST_RUNS"] ?? amount(100, 5000));
const seeds = replay === undefined ? Array.from({ length: count }, (_, at) => at + 1) : [Number(replay)];
/** Real storage takes longer. */
const storedSeeds = seeds.filter((seed) => replay !== undefined || seed % 10 === 1);

it.each([
  ["simple readers", seeds, askRandomly],
  ["real storage", storedSeeds, askStored],
] as const)(
  "random queries over %s answer what a plain evaluation of each row answers",
  { timeout: 60_000 + 1000 * count },
  async (what, asked, ask) => {
    const { compared, undecided } = await ask(asked, QUESTIONS_PER_SEED);
    console.log(`${what}: seeds ${asked[0]} to ${asked.at(-1)}, ${compared} answers compared, ${undecided} not judged`);
    // Each question is asked twice: the second time, all steps run at the asked node.
    expect(compared + undecided).toBe(2 * asked.length * QUESTIONS_PER_SEED);
    expect(undecided).toBeLessThanOrEqual(compared / 100);
  },
);
