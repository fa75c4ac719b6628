import type { Clauses } from "./clauses.ts";
import type { Dice } from "./dice.ts";
import { modelSeries, namesTooLittle, subjectOf } from "./random-answers.ts";
import { type FixedQuestion, randomLast } from "./random-last.ts";
import { randomSearch } from "./random-searches.ts";
import { MOST_COMBINATIONS, type Outline, type Question, selectWith } from "./random-selects.ts";
import type { RandomData } from "./random-series.ts";
import { randomTagGroups } from "./random-tag-groups.ts";
import { matching, seriesTexts } from "./selects.ts";
import type { Subject } from "./subject.ts";
import { randomTagList, withTagCondition } from "./tag-questions.ts";

/** Each of these matches a device of every fleet. */
const WILDCARDS = ["root.**", "root.**", "root.*.*", "root.a.*", "root.a.**", "root.*.d1*", "root.*.*.x", "root.b.*"];

/** Draws a SELECT over many devices of a fleet: mostly ALIGN BY DEVICE, otherwise GROUP BY LEVEL or a wide result. */
export function randomFleetQuestion(dice: Dice, data: RandomData): Question {
  const subject = fleetSubject(data);
  for (;;) {
    const question = selectWith(dice, subject, randomOutline(dice, subject.devices));
    const asked = dice.chance(0.6) ? { ...question, clauses: streamingClauses(dice, question) } : question;
    const isThere = (name: string) => asked.from.some((path) => matching(modelSeries(data), path, name).length > 0);
    if (!asked.byDevice || !(namesTooLittle(asked, isThere) || filtersNested(asked)))
      return withTagCondition(dice, asked, data);
  }
}

/**
 * The item `*` also finds devices below those of FROM. Whether a condition reads their series is unspecified, and depends
 * on where it runs. So is whether FILL does, if it looks before the range.
 */
function filtersNested({ items, from, where, clauses }: Question): boolean {
  const readsSeries =
    where !== undefined && (seriesTexts(where).length > 0 || (clauses.fill.length > 0 && items.length > 1));
  return readsSeries && items.flatMap(seriesTexts).includes("*") && !from.every((path) => path.endsWith("**"));
}

/** Draws SELECT LAST, GROUP BY TAGS, SHOW or COUNT over a fleet. */
export function randomFleetFixed(dice: Dice, data: RandomData): FixedQuestion {
  if (dice.chance(0.6)) return dice.pick([randomTagGroups, randomTagGroups, randomSearch, randomTagList])(dice, data);
  return randomLast(dice, data, { from: randomFrom(dice, devicesOf(data)), nameShare: dice.pick([0, 0.3]) });
}

function devicesOf({ series }: RandomData): readonly string[] {
  return [...new Set(series.map(({ device }) => device))];
}

/** A fleet has at most one measurement of each type. */
function fleetSubject(data: RandomData): Subject {
  const subject = subjectOf(data);
  const entries = Object.entries(subject.measurements).map(([type, names]) => [
    type,
    names.filter((name) => !name.endsWith("2")),
  ]);
  return { ...subject, devices: devicesOf(data), measurements: Object.fromEntries(entries) };
}

/** A wildcard, a list of devices, or several paths that may overlap. */
function randomFrom(dice: Dice, devices: readonly string[]): readonly string[] {
  if (dice.chance(0.7)) return [dice.pick(WILDCARDS)];
  const wildcards = Array.from({ length: dice.below(3) }, () => dice.pick(WILDCARDS));
  return dice.shuffled([...new Set(wildcards), ...dice.shuffled(devices).slice(0, 1 + dice.below(12))]);
}

function randomOutline(dice: Dice, devices: readonly string[]): Outline {
  const byDevice = dice.chance(0.7);
  return {
    byDevice,
    isAggregated: dice.chance(byDevice ? 0.5 : 0.9),
    isPlain: dice.chance(byDevice ? 0.6 : 0.9),
    from: randomFrom(dice, devices),
    // Side by side, an expression may have only one series, or it would become too many columns.
    devices: byDevice ? 1 : MOST_COMBINATIONS,
    levelShare: 0.8,
    // Side by side, a condition on values must hold for all devices, which leaves few rows.
    timeShare: byDevice ? 0.2 : 0.8,
  };
}

/** Only DESC, LIMIT and OFFSET, which replicas apply. The limits may end within any scan. */
function streamingClauses(dice: Dice, { isAggregated, grouping }: Question): Clauses {
  const hasTime = !isAggregated || (grouping !== undefined && grouping.kind !== "levels");
  const most = dice.pick([10, 100, 1000]);
  return {
    fill: [],
    orderBy: hasTime && dice.chance(0.35) ? [{ by: "time", descending: true, nullsFirst: false }] : [],
    ...(dice.chance(0.4) && { limit: 1 + dice.below(most) }),
    ...(dice.chance(0.15) && { offset: dice.below(most >> 2) }),
  };
}
