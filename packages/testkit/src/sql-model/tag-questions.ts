import { DataType } from "@ringtide/tsfile";
import type { Dice } from "./dice.ts";
import { literal } from "./model.ts";
import { modelSeries } from "./random-answers.ts";
import type { FixedQuestion } from "./random-last.ts";
import { TAG_KEYS } from "./random-properties.ts";
import { randomPart } from "./random-searches.ts";
import type { Question } from "./random-selects.ts";
import type { RandomData } from "./random-series.ts";
import { allTags, isChosen, randomTagCondition, whereWith } from "./random-tags.ts";
import { matching, seriesTexts } from "./selects.ts";

/**
 * Sometimes adds a condition on tags. It leaves a series for each selected name, because the result for a name without
 * series is partly unspecified.
 */
export function withTagCondition(dice: Dice, question: Question, data: RandomData): Question {
  if (dice.chance(0.6)) return question;
  const tagCondition = randomTagCondition(dice);
  const chosen = modelSeries(data).filter((series) => isChosen(tagCondition, series));
  const { items, having, grouping, clauses, from } = question;
  const clauseTexts = [grouping?.sql ?? "", ...clauses.orderBy.map(({ by }) => by)].join(" ");
  const names = [...items, ...(having ? [having] : [])].flatMap(seriesTexts).filter((name) => name !== "__endTime");
  names.push(...(clauseTexts.match(/\b[a-z][12x]\b/g) ?? []));
  const isThere = (name: string) => from.some((path) => matching(chosen, path, name).length > 0);
  return names.every(isThere) ? { ...question, tagCondition } : question;
}

/** Draws SHOW TAG KEYS or SHOW TAG VALUES. */
export function randomTagList(dice: Dice, data: RandomData): FixedQuestion {
  const path = dice.pick(["root", "root.a", "root.a.d1", "root.*.d1*", "root.**.i1", "root.c.d1.t1"]);
  const key = dice.chance(0.7) ? dice.pick(TAG_KEYS) : undefined;
  const condition = dice.chance(0.6) ? randomTagCondition(dice) : undefined;
  const named = modelSeries(data).filter(({ isAlias }) => isAlias !== true);
  const below = [...matching(named, path, "**"), ...(path === "root" ? [] : matching(named, "", path))];
  const tags = below.filter((series) => isChosen(condition, series)).map(allTags);
  const texts = new Set(tags.flatMap((own) => (key === undefined ? [...own.keys()] : (own.get(key) ?? []))));
  const part = randomPart(dice);
  const listed = key === undefined ? `KEYS ${path}` : `VALUES ${path} WITH KEY = ${literal(key)}`;
  return {
    sql: `SHOW TAG ${listed}${whereWith("", condition)}${part.sql}`,
    expected: {
      names: [key === undefined ? "key" : "value"],
      types: [DataType.TEXT],
      rows: part.of([...texts].sort().map((text) => ({ time: undefined, values: [text] }))),
    },
  };
}
