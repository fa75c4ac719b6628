import { counted, databasePath, hasCode, plainNode, RingtideError } from "@ringtide/common";
import type { ImportSession } from "../import-session.ts";
import { checkRepeats } from "./checks/duplicate-advice.ts";
import { type Repeats, repeatsOf } from "./checks/duplicates.ts";
import { type Footprint, footprintOf } from "./checks/footprint.ts";
import { checkValues, markNotices, mayBeInDoubt, valueNotices } from "./checks/value-advice.ts";
import { marksOf, type PlannedColumn } from "./columns/planned-columns.ts";
import { requirePolicy } from "./influx/database.ts";
import { influxPlanOf, typeNotices } from "./influx/plan.ts";
import { InfluxRows } from "./influx/rows.ts";
import { detectInfluxFile, type InfluxFile } from "./influx/table-rows.ts";
import { Refusal } from "./options.ts";
import { recordedOptions, withRecorded } from "./parsing/recorded-flags.ts";
import { ambiguous, type TextFile, textOf, unreadable } from "./parsing/text-file.ts";
import { type Plan, type PlanParts, planOf, REDO, textFileOf } from "./plan.ts";
import type { RowSource } from "./row-source.ts";
import { Rows } from "./rows.ts";

/* Chooses the reader for a file, and runs the passes before the first write. */

const INFLUX_FLAG = "--database NAME instead of --into, which stores its measurements and tags as line protocol does";

export interface Prepared {
  readonly rows: RowSource;
  readonly repeats: Repeats;
  readonly footprint: Footprint;
  /** Its series are below the import's --into, which is not the device that rejected rows came from. */
  readonly isMovable?: boolean;
  /** Whether each row names its device. */
  readonly namesDevices?: boolean;
  /** A message for each column that cannot be imported. */
  readonly skipped: readonly string[];
  readonly headerLine?: number | undefined;
  /** Whether marks such as `-` are read as null. A resumed import must do the same. */
  readonly hasNullMarks?: boolean;
  /** Call it after the import. */
  readonly notices: () => Iterable<string>;
}

export async function prepare(path: string, session: ImportSession, parts: PlanParts): Promise<Prepared> {
  const file = await textFileOf(path, parts);
  await parts.opened?.(file);
  const recorded = await recordedOptions(file);
  if (recorded === undefined) return await prepareFile(file, session, parts);
  const prepared = await prepareFile(file, session, { ...parts, options: withRecorded(parts.options, recorded) });
  return { ...prepared, isMovable: false };
}

async function prepareFile(file: TextFile, session: ImportSession, parts: PlanParts): Promise<Prepared> {
  const { options, say } = parts;
  const { path } = file;
  const influx = await detectInfluxFile(file, options);
  if (options.database !== undefined) {
    await requirePolicy(path, options.database, session);
    const storageGroup = databasePath(options.database);
    if (influx !== undefined) return await prepareInflux(influx, storageGroup, session, parts);
    if (options.measurement === undefined)
      throw unreadable(
        path,
        "the file has neither annotations nor the header of `influx -format csv`. For other CSV files, name the measurement with --measurement",
      );
    const into = `${storageGroup}.${plainNode(options.measurement)}`;
    return await prepareOrdinary(file, session, { ...parts, options: { ...options, into } });
  }
  // Without --database, InfluxDB's files are ordinary CSV, as in 0.4.0.
  try {
    const prepared = await prepareOrdinary(file, session, await withDefaultDevice(file, parts));
    if (influx !== undefined) say(`${path}: if this file is from InfluxDB, ${REDO} ${INFLUX_FLAG}`);
    return prepared;
  } catch (error) {
    if (influx === undefined || !hasCode(error, "CSV_UNREADABLE", "CSV_AMBIGUOUS")) throw error;
    const reason = error.message.slice(`${path}: `.length);
    throw new RingtideError(
      error.code,
      `${path}: this looks like InfluxDB's CSV: pass ${INFLUX_FLAG}. As ordinary CSV: ${reason}`,
    );
  }
}

/** A file that has paths, such as an export, names its devices itself. */
async function withDefaultDevice(file: TextFile, parts: PlanParts): Promise<PlanParts> {
  const { options, defaults } = parts;
  if (options.into !== undefined || defaults?.into === undefined) return parts;
  for await (const start of textOf(file))
    return /(?:^|[,;|\t"])root\./m.test(start) ? parts : { ...parts, options: { ...options, into: defaults.into } };
  return parts;
}

async function prepareInflux(
  source: InfluxFile,
  storageGroup: string,
  session: ImportSession,
  parts: PlanParts,
): Promise<Prepared> {
  const { options, precision, passed, say } = parts;
  const { path } = source.file;
  const [unused] =
    Object.entries({
      "--header": options.header,
      "--header-line": options.headerLine,
      "--name-columns": options.nameColumns,
      "--measurement-column": options.measurementColumn,
      "--start": options.start,
      "--year": options.year,
      "--quotes": options.quotes,
      "--type-infer": options.types,
      "--dates spreadsheet": options.dates === "spreadsheet" || undefined,
    }).find(([, value]) => value !== undefined) ?? [];
  if (unused !== undefined) throw unreadable(path, `${unused} does not apply to InfluxDB's CSV`);
  if (source.firstLine > 1) say(`${path}: skipped ${counted(source.firstLine - 1, "line")} above the first table`);
  const plan = await influxPlanOf(source, options, precision, passed);
  const rows = new InfluxRows(plan, session, storageGroup);
  const repeats = await repeatsOf(rows, passed);
  if (repeats.firstConflict !== undefined && options.duplicates !== "last") {
    const advice = rows.times.shortened > 0 ? `The file has digits below ${precision}, the cluster's precision. ` : "";
    throw ambiguous(
      path,
      `${counted(repeats.conflicts, "row")} would overwrite the values of an earlier row with the same series and timestamp (first in line ${repeats.firstConflict.line}). ${advice}If another column is a tag, add it to --tag-column. To keep the last values, pass --duplicates last`,
    );
  }
  const footprint = await footprintOf(rows, repeats.extents);
  return { rows, repeats, footprint, skipped: [], notices: () => typeNotices(plan) };
}

async function prepareOrdinary(file: TextFile, session: ImportSession, parts: PlanParts): Promise<Prepared> {
  const first = await planOf(file, parts);
  const marked = await columnsWithNullMarks(first, session, parts);
  const hasNullMarks = marked === "all";
  const failed = hasNullMarks ? [] : marked;
  const only = hasNullMarks ? undefined : new Set(failed.map(({ values }) => values));
  const plan = only?.size === 0 ? first : first.withNullMarks(only);
  const rows = new Rows(plan, session);
  const repeats = await check(rows, parts.passed);
  return {
    rows,
    repeats,
    footprint: await footprintOf(rows, repeats.extents),
    isMovable: plan.options.into !== undefined && plan.options.database === undefined,
    namesDevices: plan.deviceColumns.length + plan.tagColumns.length > 0,
    skipped: plan.foreign,
    hasNullMarks,
    headerLine: plan.layout.titles.line || undefined,
    notices: () => [
      ...zoneNotices(plan),
      ...rows.repeatedHourNotices(),
      ...valueNotices(plan, rows.targets.uses),
      ...markNotices(hasNullMarks ? plan.nullMarks : [], failed, rows.targets.uses),
    ],
  };
}

/**
 * Marks such as `-` are null if they would turn a new series of numbers into TEXT. If all such series exist, their types
 * decide, and a numeric one rejects the row: scripts written for 0.5.0 rely on that exit code. A new column with only
 * failed calculations never creates its series, so it must not decide for the other columns.
 */
async function columnsWithNullMarks(
  plan: Plan,
  session: ImportSession,
  { defaults, passed }: PlanParts,
): Promise<"all" | readonly PlannedColumn[]> {
  if (plan.isExported || !plan.columns.some((column) => marksOf(column).length > 0)) return [];
  if (defaults?.hasNullMarks === true) return "all";
  const rows = new Rows(plan, session);
  const newWithMarks = (): readonly PlannedColumn[] =>
    rows.targets.uses.flatMap(({ column, isInferred }) => (isInferred && marksOf(column).length > 0 ? column : []));
  for await (const records of rows.read(passed)) {
    await rows.targets.learn(records);
    if (newWithMarks().some(({ values }) => values.hasNumbers)) return "all";
    if (records.length > 0 && !hasKeys(plan)) break;
  }
  return newWithMarks();
}

/** Whether the series depend on the row. */
function hasKeys({ deviceColumns, tagColumns, measurementAt }: Plan): boolean {
  return deviceColumns.length + tagColumns.length > 0 || measurementAt !== undefined;
}

/** Runs the checks that need the cluster's types or all timestamps, before the first write. */
async function check(rows: Rows, passed: (bytes: number) => void): Promise<Repeats> {
  const { plan, targets } = rows;
  const { sample } = plan.layout;
  await targets.learn(sample);
  const [refusal, ...others] = sample.map((record) => targets.of(record));
  const isHopeless = refusal instanceof Refusal && others.every((one) => one instanceof Refusal);
  if (isHopeless && (sample.length >= plan.rows || refusal.reason.endsWith("--into")))
    throw unreadable(plan.file.path, `no row can be imported; line ${sample[0]?.line}: ${refusal.reason}`);
  await rows.findRepeatedHours(passed);
  const repeats = await repeatsOf(rows, passed);
  // Check duplicates first: a value column looks mixed until its rows are split into series.
  checkRepeats(plan, repeats);
  if (hasKeys(plan) && plan.columns.some(mayBeInDoubt))
    for await (const records of rows.read(passed)) await targets.learn(records);
  checkValues(plan, targets.uses);
  return repeats;
}

function* zoneNotices(plan: Plan): Generator<string> {
  if (plan.assumedZone === undefined) return;
  const named = plan.layout.preamble.find(({ text }) => /time.?zone|zeitzone|\b(?:UTC|GMT) ?[+-]|\bLST\b/i.test(text));
  const hint = named === undefined ? "" : `, although line ${named.line} mentions a time zone`;
  yield plan.assumedZone === "UTC"
    ? `dates without an offset were read as UTC${hint}. If they are local times, ${REDO} --zone`
    : `dates without an offset were read in ${plan.assumedZone}${hint}. If that is wrong, ${REDO} --zone`;
}
