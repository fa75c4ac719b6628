import { it } from "vitest";
import { askRandomly } from "./support/questions.ts";
import { expectModelAnswers, SEEDS } from "./support/random-selects.ts";

it("random queries over simple readers answer what a plain evaluation of each row answers", () =>
  expectModelAnswers("simple readers", SEEDS, askRandomly));
