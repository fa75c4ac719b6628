/*
 * A rule for each difference of docs/influxql-differences.md that takes several steps to show. The rules check
 * Ringtide's whole answer, so the sequence continues afterward. The exception is `hasLostSeries`.
 */

import { type Answer, firstDifference, hasRows, type Series } from "../answers.ts";
import { isExpired } from "./generate.ts";
import { DB, isDeletion, isRead, isWrite, kindOf, linesOf, type Step, writeOf } from "./steps.ts";

interface Difference {
  readonly step: Step;
  readonly earlier: readonly Step[];
  readonly theirs: Answer;
  readonly ours: Answer;
  /** Sends a further statement to InfluxDB. The suffix selects another database. */
  readonly askInfluxDb: (step: Step, suffix?: string) => Promise<Answer>;
  readonly askRingtide: (step: Step) => Promise<Answer>;
}

const seriesOf = ({ results }: Answer): Series[] => results.flatMap(({ series = [] }) => series);
const isEqual = (theirs: Answer, ours: Answer): boolean => firstDifference(theirs, ours) === undefined;
const followsDeletion = ({ earlier }: Difference): boolean => earlier.some(isDeletion);

const expiredLines = ({ earlier }: Difference): string[] => earlier.filter(isWrite).flatMap(linesOf).filter(isExpired);

function rowsOf(answer: Answer): Set<string> {
  return new Set(seriesOf(answer).flatMap(({ name, values = [] }) => values.map((row) => `${name} ${row}`)));
}

async function policiesOf({ askInfluxDb }: Difference): Promise<string[]> {
  const [list] = seriesOf(await askInfluxDb({ text: "SHOW RETENTION POLICIES" }));
  return list?.values?.map(([name]) => String(name)) ?? [];
}

function namesOf(answer: Answer): Set<string> {
  return new Set(seriesOf(answer).flatMap(({ columns, tags = {} }) => [...columns, ...Object.keys(tags)]));
}

/** Removes the columns and tags that have no value, and that the other answer lacks. */
function withoutEmptyNames(answer: Answer, other: Answer): Answer {
  const kept = namesOf(other);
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
async function answerOfCopy(
  { step, askInfluxDb }: Difference,
  sources: readonly string[],
  moreLines: readonly string[] = [],
): Promise<Answer> {
  const copies = sources.map((source) => `SELECT * INTO ${DB}_copy.autogen.:MEASUREMENT FROM ${source} GROUP BY *`);
  const { error } = await askInfluxDb({
    text: [`CREATE DATABASE ${DB}_copy WITH SHARD DURATION 15000w`, ...copies].join("; "),
  });
  if (error !== undefined) throw new Error(`InfluxDB cannot copy its points: ${error}`);
  if (moreLines.length > 0) await askInfluxDb(writeOf(moreLines, undefined), "_copy");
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
  if (step.text.includes("CARDINALITY")) {
    if (isEqual(await answerOfCopy(difference, ["/.*/"]), ours))
      return "InfluxDB counts series without points in the policy, or once for each shard";
    const hasExpired = isEqual(await answerOfCopy(difference, ["/.*/"], expiredLines(difference)), ours);
    return hasExpired ? "Ringtide counts series that have only expired points" : undefined;
  }
  const sources = (await policiesOf(difference)).map((name) => `"${name}"./.*/`);
  if (!isEqual(await answerOfCopy(difference, sources), ours)) {
    const hasExpired = isEqual(await answerOfCopy(difference, sources, expiredLines(difference)), ours);
    return hasExpired ? "Ringtide lists series that have only expired points" : undefined;
  }
  if (
    step.text.startsWith("SHOW SERIES") &&
    !hasRows(theirs) &&
    !hasRows(await askInfluxDb({ text: "SELECT * FROM /.*/" }))
  )
    return "InfluxDB lists no series while the default policy is empty";
  if (!followsDeletion(difference)) return undefined;
  return rowsOf(ours).isSubsetOf(rowsOf(theirs)) ? "InfluxDB lists deleted series" : undefined;
}

/** A single selector has the time of its point, so further columns change the time even if they are empty. */
async function isSingleSelector({ step, theirs, ours, askInfluxDb }: Difference): Promise<boolean> {
  const [, column, other] = seriesOf(withoutEmptyNames(theirs, ours))[0]?.columns ?? [];
  if (!step.text.includes("last(*)") || column === undefined || other !== undefined) return false;
  const text = step.text.replace("last(*)", `last(/^${column.slice("last_".length)}$/)`);
  return isEqual(withoutEmptyNames(await askInfluxDb({ ...step, text }), ours), ours);
}

/** True if Ringtide only adds empty columns or tags, and an expired line has each of their names. */
function hasExpiredNames(difference: Difference): boolean {
  const { theirs, ours } = difference;
  const added = namesOf(ours).difference(namesOf(theirs));
  const expired = new Set(expiredLines(difference).flatMap((line) => line.match(/\w+(?==)/g) ?? []));
  return added.isSubsetOf(expired) && isEqual(theirs, withoutEmptyNames(ours, theirs));
}

async function kindOfSelect(difference: Difference): Promise<string | undefined> {
  const { step, theirs, ours } = difference;
  if (isEqual(withoutEmptyNames(theirs, ours), ours) || (await isSingleSelector(difference)))
    return "InfluxDB expands * to names without points in the policy";
  if (/ WHERE .*\btime /.test(step.text) && isEqual(withoutEmptyNames(theirs, ours), withoutEmptyNames(ours, theirs)))
    return "InfluxDB expands * only to the fields of the shards in the time range";
  if (hasExpiredNames(difference)) return "Ringtide expands * to the names of series that have only expired points";
  if (step.text.includes(" fill(") && followsDeletion(difference)) {
    const source = step.policy === undefined ? "/.*/" : `"${step.policy}"./.*/`;
    if (isEqual(await answerOfCopy(difference, [source]), ours)) return "InfluxDB fills the fields of deleted series";
  }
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

/**
 * A deletion can remove other series from InfluxDB's index. The proof is that their points return when another field
 * is written to them. This function writes that field, so the sequence cannot continue.
 */
export async function hasLostSeries(difference: Difference): Promise<boolean> {
  const { askInfluxDb, askRingtide } = difference;
  for (const policy of followsDeletion(difference) ? await policiesOf(difference) : []) {
    const read = { text: "SELECT /^[^_]/ FROM /.*/ GROUP BY *", policy };
    const countRows = async (): Promise<number> =>
      seriesOf(await askInfluxDb(read)).flatMap(({ values = [] }) => values).length;
    const before = await countRows();
    const lines = seriesOf(await askRingtide(read)).flatMap(({ name, tags = {}, values = [] }) => {
      const pairs = Object.entries(tags).flatMap(([key, value]) => (value === "" ? [] : [`${key}=${value}`]));
      const key = [name, ...pairs].join().replaceAll(" ", "\\ ");
      return values.map(([timeS]) => `${key} _probe=1 ${timeS}`);
    });
    await askInfluxDb(writeOf(lines, policy));
    if ((await countRows()) > before) return true;
  }
  return false;
}
