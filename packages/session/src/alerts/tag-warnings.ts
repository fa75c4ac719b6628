/* Finds misspelled tags in a new alert rule. */
import { closestName, findTagSets, hintOnKeys } from "@ringtide/query";
import { callsIn, type Expression, type PathText, type SelectStatement, seriesIn } from "@ringtide/sql";
import { type Column, valueAt } from "@ringtide/tsfile";
import type { WorkingQuery } from "../queries.ts";
import type { Rule } from "./definition.ts";

const MAX_LISTED = 1000;
/** The values of each key cost a query. */
const MAX_CHECKED_KEYS = 8;

export async function tagWarnings(rule: Rule, hasInstances: boolean, query: WorkingQuery): Promise<readonly string[]> {
  const { paths, tagKeys = [], tagCondition } = rule.statement;
  const checksSets = hasInstances && tagKeys.length > 0;
  if (!checksSets && tagCondition === undefined) return [];
  const known = await listTags(paths, undefined, query);
  const warnings: string[] = [];
  // With a misspelled key, all devices form one tag set, which is silent only if all of them are.
  const setHint = checksSets ? hintOnKeys(known, tagKeys) : undefined;
  if (setHint !== undefined) warnings.push(`BY TAGS cannot tell the devices apart: ${setHint}`);
  if (tagCondition === undefined) return warnings;
  const keys = [...new Set(seriesIn(tagCondition).map(({ text }) => text))];
  const keyHint = hintOnKeys(known, keys);
  if (keyHint !== undefined) warnings.push(`WHERE cannot tell the devices apart: ${keyHint}`);
  for (const key of keys.filter((one) => known.has(one)).slice(0, MAX_CHECKED_KEYS)) {
    const values = await listTags(paths, key, query);
    const unknown = comparedValues(tagCondition, key).find((value) => value !== "" && !values.has(value));
    if (unknown === undefined || values.size >= MAX_LISTED) continue;
    const meant = closestName(unknown, values);
    warnings.push(
      `no device has the tag ${key} = '${unknown}'${meant === undefined ? "" : `: did you mean '${meant}'?`}`,
    );
  }
  for (const name of await excludedMeasurements(rule, query))
    warnings.push(
      `WHERE excludes every series ${name}, so the alert cannot read it: ALTER DEVICE tags all series of a device`,
    );
  return warnings;
}

/** WHERE chooses series, so a tag that only one measurement has hides the device's others. */
async function excludedMeasurements(rule: Rule, query: WorkingQuery): Promise<readonly string[]> {
  const { measurements } = rule;
  const maskOf = async (select: SelectStatement): Promise<number> => {
    const oneSet = { ...select, alignByTags: { keys: [] } };
    const sets = await query.askLeaders((cluster) => findTagSets(oneSet, measurements, cluster, query.options));
    return sets.values().next().value ?? 0;
  };
  const chosen = rule.selectAt(0n, []);
  const { tagCondition: _, ...all } = chosen;
  const excludedMask = (await maskOf(all)) & ~(await maskOf(chosen));
  return measurements.filter((name, bit) => name !== "*" && (excludedMask & (1 << bit)) !== 0);
}

/** Lists the values of `key`, or without one, the keys. */
async function listTags(
  paths: readonly PathText[],
  key: string | undefined,
  query: WorkingQuery,
): Promise<Set<string>> {
  const texts = new Set<string>();
  for (const path of paths) {
    const { batches } = await query.open({ kind: "showTags", path, key, limit: MAX_LISTED, offset: 0 }, {});
    for await (const { rows, columns } of batches)
      for (let row = 0; row < rows; row++) texts.add(String(valueAt(columns.at(-1) as Column, row)));
  }
  return texts;
}

function comparedValues(condition: Expression, key: string): readonly string[] {
  return callsIn(condition)
    .filter((call) => ["=", "!=", "in", "not in"].includes(call.function) && seriesIn(call)[0]?.text === key)
    .flatMap(({ inputs }) => inputs)
    .flatMap((input) => (input.kind === "constant" && input.value.kind === "text" ? input.value.value : []));
}
