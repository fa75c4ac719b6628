/*
 * A rule for each difference of docs/influxql-differences.md that takes several steps to show. Each rule checks
 * Ringtide's whole answer, and the sequence continues afterward.
 */

import { type Answer, firstDifference, hasRows, type Series } from "../answers.ts";
import { DB, isDeletion, isRead, kindOf, type Step } from "./steps.ts";

interface Difference {
  readonly step: Step;
  readonly earlier: readonly Step[];
  readonly theirs: Answer;
  readonly ours: Answer;
  /** Sends a further statement to InfluxDB. The suffix selects another database. */
  readonly askInfluxDb: (step: Step, suffix?: string) => Promise<Answer>;
}

const seriesOf = ({ results }: Answer): Series[] => results.flatMap(({ series = [] }) => series);
const isEqual = (theirs: Answer, ours: Answer): boolean => firstDifference(theirs, ours) === undefined;
const followsDeletion = ({ earlier }: Difference): boolean => earlier.some(isDeletion);

function rowsOf(answer: Answer): Set<string> {
  return new Set(seriesOf(answer).flatMap(({ name, values = [] }) => values.map((row) => `${name} ${row}`)));
}

/** Removes the columns and tags that have no value, and that the other answer lacks. */
function withoutEmptyNames(answer: Answer, other: Answer): Answer {
  const kept = new Set(seriesOf(other).flatMap(({ columns, tags = {} }) => [...columns, ...Object.keys(tags)]));
  const series = seriesOf(answer).map(({ name = "", columns, tags = {}, values = [] }) => {
    const stays = columns.map((column, at) => kept.has(column) || values.some((row) => row[at] !== null));
    return {
      name,
      tags: Object.fromEntries(Object.entries(tags).filter(([key, value]) => kept.has(key) || value !== "")),
      columns: columns.filter((_, at) => stays[at]),
      values: values.map((row) => row.filter((_, at) => stays[at])),
    };
  });
  return { ...answer, results: [{ ...answer.results[0], series }] };
}

/** Returns InfluxDB's answer in a new database with the same points in one shard, where nothing was ever deleted. */
async function answerOfCopy({ step, askInfluxDb }: Difference, sources: readonly string[]): Promise<Answer> {
  const copies = sources.map((source) => `SELECT * INTO ${DB}_copy.autogen.:MEASUREMENT FROM ${source} GROUP BY *`);
  const { error } = await askInfluxDb({
    text: [`CREATE DATABASE ${DB}_copy WITH SHARD DURATION 15000w`, ...copies].join("; "),
  });
  if (error !== undefined) throw new Error(`InfluxDB cannot copy its points: ${error}`);
  const answer = await askInfluxDb({ text: step.text }, "_copy");
  await askInfluxDb({ text: `DROP DATABASE ${DB}_copy` });
  return answer;
}

async function kindOfShow(difference: Difference): Promise<string | undefined> {
  const { step, theirs, ours, askInfluxDb } = difference;
  if (kindOf(step) === "SHOW FIELD KEYS") {
    const withPoints = rowsOf(await answerOfCopy(difference, ["/.*/"]));
    const isBetween = withPoints.isSubsetOf(rowsOf(ours)) && rowsOf(ours).isSubsetOf(rowsOf(theirs));
    return isBetween && followsDeletion(difference) ? "InfluxDB lists the fields of deleted series" : undefined;
  }
  const policies = seriesOf(await askInfluxDb({ text: "SHOW RETENTION POLICIES" }))[0]?.values ?? [];
  const sources = policies.map(([name]) => `"${name}"./.*/`);
  if (!isEqual(await answerOfCopy(difference, sources), ours)) return undefined;
  if (
    step.text.startsWith("SHOW SERIES") &&
    !hasRows(theirs) &&
    !hasRows(await askInfluxDb({ text: "SELECT * FROM /.*/" }))
  )
    return "InfluxDB lists no series while the default policy is empty";
  if (step.text.includes("CARDINALITY")) return "InfluxDB counts deleted series, or a series in each shard";
  if (!followsDeletion(difference)) return undefined;
  return rowsOf(ours).isSubsetOf(rowsOf(theirs)) ? "InfluxDB lists deleted series" : undefined;
}

function kindOfSelect({ theirs, ours }: Difference): string | undefined {
  if (isEqual(withoutEmptyNames(theirs, ours), ours)) return "InfluxDB expands * to names without points in the policy";
  return undefined;
}

export async function knownKind(difference: Difference): Promise<string | undefined> {
  const { step, theirs, ours } = difference;
  if (
    theirs.error === undefined &&
    /^DELETE .* WHERE v > /.test(step.text) &&
    ours.error?.startsWith("fields not supported")
  )
    return "DELETE refuses a comparison with a number even if there is no such field";
  if (theirs.error !== undefined || ours.error !== undefined || !isRead(step)) return undefined;
  if (kindOf(step) === "SHOW RETENTION POLICIES") return undefined;
  return kindOf(step) === "SELECT" ? kindOfSelect(difference) : kindOfShow(difference);
}
