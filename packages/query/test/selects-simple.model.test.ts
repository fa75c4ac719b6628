import { it } from "vitest";
import { askRandomly } from "./support/questions.ts";
import { expectModelAnswers, SEED_COUNT } from "./support/random-selects.ts";

it("random queries over simple readers answer what a plain evaluation of each row answers", () =>
  expectModelAnswers("simple readers", SEED_COUNT, askRandomly));
