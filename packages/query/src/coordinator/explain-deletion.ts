import { PathPattern, RingtideError, splitPath } from "@ringtide/common";
import { encodeRanges, type TimeRange } from "@ringtide/engine";
import {
  type DeletionStatement,
  type ExplainDeletionStatement,
  fixTime,
  notesOnTagNodes,
  PATH_TAG,
  tagConditionOf,
} from "@ringtide/sql";
import { DataType, type Value, valuesIn } from "@ringtide/tsfile";
import type { QueryCluster, QueryOptions, ResultSet } from "../api.ts";
import type { Operation } from "../model.ts";
import { type Note, plainNote, warningNote } from "../note.ts";
import { choiceByTags, devicesBelow } from "../plan/select.ts";
import { timeRangesOf } from "../plan/time-ranges.ts";
import { ALL_TIMES, isEmptyRange } from "../ranges.ts";
import { Catalog } from "./catalog.ts";
import { requiredTagKeys, tagKeysIn } from "./deletion-keys.ts";
import { batchRows } from "./keyed-rows.ts";
import { closestName, hintOnKeys } from "./missing-paths.ts";
import { ClosingBatches, plainFragment, QueryRun, showResult } from "./reply.ts";
import { openTagLists } from "./tag-lists.ts";

/** Each group counts an equal share of this many devices. */
const MAX_DEVICES = 100_000;

const COLUMNS = [
  { name: "Devices", type: DataType.INT64 },
  { name: "Series", type: DataType.INT64 },
  { name: "Points", type: DataType.INT64 },
  { name: "Complete", type: DataType.BOOLEAN },
];

/** Counts what a deletion would remove. */
export async function explainDeletion(
  run: QueryRun,
  { deletion, onlyNotes }: ExplainDeletionStatement,
): Promise<ResultSet> {
  run.notes.push(...notesOnTagNodes(deletion).map(plainNote));
  await checkTagKeys(run, deletion);
  run.notes.push(...(await run.followUp((own) => notesOnUntagged(own, deletion))));
  const rows = onlyNotes ? [] : [await countsOf(run, deletion)];
  const all = async function* (): AsyncGenerator<readonly Value[][]> {
    yield rows;
  };
  const types = COLUMNS.map(({ type }) => type);
  return { ...showResult(COLUMNS), batches: new ClosingBatches(run, batchRows(all(), types)) };
}

/** Throws if no series has one of the `requiredTagKeys`. Another unknown key gets a note. */
async function checkTagKeys(run: QueryRun, deletion: DeletionStatement): Promise<void> {
  const keys = tagKeysIn(tagConditionOf(deletion));
  const known = new Set<string>();
  for (const { text } of deletion.paths) {
    if (keys.every((key) => known.has(key))) return;
    for (const key of await run.followUp((own) => new Catalog(own).tagKeys(text))) known.add(key);
  }
  for (const key of await requiredTagKeys(deletion, run.options.deadline.clock)) {
    // The list of keys has a limit, so it does not prove that a key is missing.
    if (known.has(key) || (await hasTag(run, deletion, key))) continue;
    // A statement that has removed all series of its paths can be repeated.
    if (known.size === 0 && !(await hasTag(run, deletion, PATH_TAG))) break;
    const meant = closestName(key, known);
    throw new RingtideError(
      "SQL_SEMANTIC",
      `the deletion is refused, because its condition matches a missing tag, and no series in the path has the tag ${key}${meant === undefined ? ": correct or remove that comparison" : `, did you mean ${meant}?`}`,
      { details: { key } },
    );
  }
  const hint = hintOnKeys(known, keys);
  if (hint !== undefined)
    run.notes.push(
      plainNote(
        `a missing tag equals the empty string. Of the series in the path, ${known.size === 0 ? "none has tags" : hint}`,
      ),
    );
}

async function notesOnUntagged(run: QueryRun, deletion: DeletionStatement): Promise<readonly Note[]> {
  if (tagKeysIn(tagConditionOf(deletion)).length === 0) return [];
  let example: string | undefined;
  let count = 0;
  for (const reply of openDeletion(run, deletion, () => ({ kind: "countUntagged" })))
    for await (const { columns } of reply.batches()) {
      const [path, series] = columns.flatMap((column) => valuesIn(column));
      example ??= String(path);
      count += Number(series);
    }
  if (example === undefined) return [];
  return [
    warningNote(
      `the condition matches ${count} series, such as ${example}, only for lack of a tag that older series of the same device have. Tags from ALTER TIMESERIES, or from releases up to 0.5.0, are not inherited. To keep such series, run ALTER DEVICE … UPSERT TAGS first; if they are already deleted, run UNDO DELETION before that`,
    ),
  ];
}

function hasTag(run: QueryRun, { paths }: DeletionStatement, key: string): Promise<boolean> {
  return run.followUp(async (own) => {
    for (const { text } of paths)
      for (const reply of openTagLists(own, text, { key, limit: 1 }))
        if ((await reply.peekRows()) !== undefined) return true;
    return false;
  });
}

export interface MatchedSeries {
  readonly device: string;
  readonly measurement: string;
  readonly type: string;
}

/** Lists the series that the paths and tags of a deletion match. It stops once there are more than `maxSeries`. */
export async function findDeletedSeries(
  deletion: DeletionStatement,
  maxSeries: number,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<readonly MatchedSeries[]> {
  const run = new QueryRun(cluster, options, false);
  const found: MatchedSeries[] = [];
  try {
    for (const reply of openDeletion(run, deletion, () => ({ kind: "listDeleted" })))
      for await (const { columns } of reply.batches()) {
        const [devices = [], measurements = [], types = []] = columns.map((column) => valuesIn(column).map(String));
        for (const [row, device] of devices.entries())
          found.push({ device, measurement: measurements[row] as string, type: types[row] as string });
        if (found.length > maxSeries) return found;
      }
    return found;
  } finally {
    await run.close();
  }
}

function openDeletion(
  run: QueryRun,
  deletion: DeletionStatement,
  operationFor: (groupCount: number) => Operation,
): ReturnType<QueryRun["openAll"]> {
  const { cluster, options } = run;
  const range = { ...ALL_TIMES };
  if (deletion.kind === "deleteData") {
    if (deletion.from !== undefined) range.from = fixTime(deletion.from, options.now);
    if (deletion.to !== undefined) range.to = fixTime(deletion.to, options.now);
  }
  const patterns = patternsOf(run, deletion);
  const devices = patterns.flatMap((text) => devicesBelow(PathPattern.fromLog(text).text));
  const groups = isEmptyRange(range) ? [] : Array.from(new Set(cluster.groupsOf(devices)));
  const pathTags = choiceByTags(tagConditionOf(deletion));
  return run.openAll(groups, { ...plainFragment(run, { patterns, range }, operationFor(groups.length)), pathTags });
}

/** The session counts a deletion by value itself, with the queries that find its rows. */
async function countsOf(run: QueryRun, deletion: DeletionStatement): Promise<Value[]> {
  const condition = deletion.kind === "deleteData" ? deletion.rowCondition : undefined;
  const ranges: readonly TimeRange[] | undefined = condition && timeRangesOf(condition, run.options.now);
  const operationFor = (groupCount: number): Operation => {
    const maxDevices = Math.ceil(MAX_DEVICES / groupCount);
    if (ranges === undefined) return { kind: "countDeleted", maxDevices };
    return { kind: "countDeletedRanges", maxDevices, ranges: encodeRanges(ranges) };
  };
  let sums = [0n, 0n, 0n, 0n];
  for (const reply of openDeletion(run, deletion, operationFor))
    for await (const { columns } of reply.batches()) {
      const counts = columns.slice(1).flatMap((column) => valuesIn(column));
      sums = sums.map((sum, at) => sum + (counts[at] as bigint));
    }
  const isComplete = sums.pop() === 0n;
  if (!isComplete) run.notes.push(plainNote(`counting stopped after ${sums[0]} devices: the statement deletes more`));
  return [...sums, isComplete];
}

function patternsOf({ cluster, rules }: QueryRun, { kind, paths }: DeletionStatement): readonly string[] {
  return paths.flatMap(({ text }) => {
    const pattern = new PathPattern(rules.fixesDepth ? `${text}!` : text);
    if (rules.partialNamesInSelectOnly && pattern.hasPartialNames)
      throw new RingtideError("PATH_NOT_FOUND", `${text} does not exist`, { details: { path: text } });
    if (kind !== "deleteStorageGroup") return pattern.loggedText;
    const databases = cluster.storageGroups(pattern.prefixPath).filter((name) => pattern.matches(splitPath(name)));
    if (databases.length === 0) throw new RingtideError("STORAGE_GROUP_NOT_FOUND", `${text} is not a database`);
    return databases;
  });
}
