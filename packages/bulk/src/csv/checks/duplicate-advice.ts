import { counted } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import { hasFieldNames, VALUE_NAME } from "../columns/column-headers.ts";
import { shown } from "../options.ts";
import { columnList, columnText, timeTextOf } from "../parsing/layout.ts";
import { ambiguous } from "../parsing/text-file.ts";
import type { Plan } from "../plan.ts";
import { isClock, isDate, isDay, isHalfOfDay } from "../times/dates.ts";
import { positionsOf } from "../times/time-columns.ts";
import type { Repeats } from "./duplicates.ts";

/* Decides whether duplicate timestamps stop an import, and finds the columns that distinguish the rows. */

const MEASUREMENT_WORD =
  /\b(?:tag|tagname|parameter|param|variable|metric|measurement|measurand|signal|pollutant|element|quantity|field|kpi)\b/;
const DEVICE_WORD =
  /\b(?:station|stations|stn|site|device|location|city|room|machine|node|mote|host|meter|turbine|inverter|plant|asset|building|vehicle|origin|country|region|ort|standort|serial|mac)\b/;
const OTHER_WORD =
  /\b(?:sensor|channel|name|id|key|source|symbol|series|item|point)\b|(?:station|sensor|device|mote|site|node|meter)id\b/;
/** Words that may accompany those above in an identifier's header, unlike `temperature` in `room temperature`. */
const FILLER = /\b(?:id|name|code|no|nr|num|number|key|type|entity)\b/g;
const TIME_WORD =
  /\b(?:time(?! series)|timestamp|date|zeit|uhrzeit|years?|months?|weeks?|days?|hrs?|hh|he|hhmm(?:ss)?|mins?|mm|secs?|seconds?|ms|millis\w*|quarter|slot|am ?pm)\b|(?:hour|minute|period|interval)s?\b/;
const MAX_SEARCHED = 200;
const MAX_LABELS = 4;

function wordsOf(header: string): string {
  return header
    .slice(0, 100)
    .replaceAll(/(?<=[a-z])(?=[A-Z])/g, " ")
    .replaceAll(/[^a-z]+/gi, " ")
    .toLowerCase();
}

/** True for a header such as `Station`, `sensor_id` or `TagName`. */
function namesSource(header: string): boolean {
  const words = wordsOf(header);
  const kinds = [MEASUREMENT_WORD, DEVICE_WORD, OTHER_WORD];
  if (/\w (?:id|name)\s*$/.test(words)) return true;
  const rest = kinds.reduce((left, kind) => left.replace(kind, ""), words).replaceAll(FILLER, "");
  return kinds.some((kind) => kind.test(words)) && rest.trim() === "";
}

type Groups = readonly (readonly (readonly string[])[])[];

/** Counts the distinct rows in all groups, comparing only these columns. */
function distinctBy(groups: Groups, columns: readonly number[]): number {
  const keysIn = (group: Groups[number]) => new Set(group.map((row) => columns.map((at) => row[at]).join("\0")));
  return groups.reduce((sum, group) => sum + keysIn(group).size, 0);
}

/** Throws CSV_AMBIGUOUS if rows would overwrite each other, unless they are few and no column distinguishes them. */
export function checkRepeats(plan: Plan, repeats: Repeats): void {
  const { conflicts, firstConflict } = repeats;
  if (firstConflict === undefined || plan.options.duplicates === "last") return;
  const first = `line ${firstConflict.line}: ${shown(timeTextOf(firstConflict, plan.layout))}`;
  const what = `${counted(conflicts, "row")} of ${plan.rows.toLocaleString("en-US")} would overwrite the values of an earlier row with the same timestamp (first in ${first})`;
  const isMany = conflicts * 10 >= plan.rows;
  const advice =
    labelAdvice(plan, repeats, isMany) ??
    (plan.assumedZone === "UTC" && repeats.atClockChanges * 2 > conflicts
      ? "They fall in the night when daylight saving time ends: specify the time zone, as in --zone Europe/Berlin"
      : undefined);
  if (advice !== undefined) throw ambiguous(plan.file.path, `${what}. ${advice}`);
  if (isMany)
    throw ambiguous(
      plan.file.path,
      `${what}. No column distinguishes them. If the last row for each timestamp is correct, pass --duplicates last, which drops the earlier values`,
    );
}

function labelAdvice(plan: Plan, { sample, rows }: Repeats, isMany: boolean): string | undefined {
  const names = plan.layout.titles.fields.map((field) => field.trim());
  const open = [...new Set(plan.columns.filter(({ name }) => !name.startsWith("root.")).map(({ at }) => at))];
  const searched = open.slice(0, MAX_SEARCHED);
  const groups = sample.filter((group) => distinctBy([group], searched) > 1);
  const flagged = (columns: readonly number[]) => columnList(plan.layout, columns);
  if (groups.length === 0 || open.length < 2) return undefined;
  const all = groups.flat();
  const isLike = (at: number, test: (text: string) => boolean) => all.slice(0, 20).every((row) => test(row[at] ?? ""));
  const wanted = distinctBy(groups, searched);
  const isEnough = (columns: readonly number[]) =>
    (wanted - distinctBy(groups, columns)) * 10 <= wanted - groups.length;
  const hasDays = isDay(plan.layout.joinTime(all[0] ?? []));
  const finer = searched.find((at) => hasDays && isLike(at, (text) => isClock(text) || isDate(text)) && isEnough([at]));
  if (finer !== undefined && isMany) {
    const columns = isLike(finer, isClock) ? [...positionsOf(plan.layout.time), finer] : [finer];
    return `There are more precise times in ${columnText(plan.layout, finer)}: pass --time-column ${flagged(columns)}`;
  }
  const labels: number[] = [];
  const isTime = (at: number) =>
    TIME_WORD.test(wordsOf(names[at] ?? "")) || isLike(at, (text) => isHalfOfDay(text) || /^\d\d?:\d\d\b/.test(text));
  for (const tier of tiersOf(groups, searched, names, { isMany, isMost: rows * 3 >= plan.rows, isTime }))
    while (labels.length < Math.min(MAX_LABELS, open.length - 1) && !isEnough(labels)) {
      const gains = tier.map((at) => distinctBy(groups, [...labels, at]));
      const best = Math.max(...gains);
      if (best <= distinctBy(groups, labels)) break;
      labels.push(tier[gains.indexOf(best)] as number);
    }
  if (labels.length === 0 || !isEnough(labels)) return undefined;
  const part = labels.find(isTime);
  if (part !== undefined) return partAdvice(plan, part, all);
  const hasValues = open.some((at) => VALUE_NAME.test(names[at] ?? ""));
  const measurement = plan.measurementAt === undefined ? measurementAmong(labels, names, hasValues) : undefined;
  const devices = labels.filter((at) => at !== measurement).toSorted((a, b) => a - b);
  const deviceFlag = hasFieldNames(plan.options)
    ? `--tag-column ${flagged([...plan.tagColumns.map(({ at }) => at), ...devices])}`
    : `--device-column ${flagged([...plan.deviceColumns, ...devices])}`;
  const flags = [
    ...(devices.length === 0 ? [] : [deviceFlag]),
    ...(measurement === undefined ? [] : [`--measurement-column ${flagged([measurement])}`]),
  ];
  const which = labels.map((at) => shown(names[at] ?? "")).join(" and ");
  const number = labels.find((at) => !namesSource(names[at] ?? "") && isLike(at, (text) => /^\d{1,5}$/.test(text)));
  if (number !== undefined)
    return `${partAdvice(plan, number, all)}. If it identifies devices or measurements, pass ${flags.join(" ")}`;
  return `They differ in ${which}, so they belong to different series: pass ${flags.join(" ")}`;
}

/** Suggests --time-column only if the column's values fit the next smaller time unit. */
function partAdvice({ layout }: Plan, at: number, rows: Groups[number]): string {
  const { roles, joined } = layout.time;
  const hasDays = isDay(layout.joinTime(rows[0] ?? [])) && (roles.date ?? roles.day) !== undefined;
  const [part, most] = hasDays ? ["hour", 24] : [roles.minute === undefined ? "minute" : "second", 59];
  const hasRoom = joined === undefined && (hasDays || (roles.hour !== undefined && roles.second === undefined));
  const fits = hasRoom && rows.every((row) => /^\d+$/.test(row[at] ?? "") && Number(row[at]) <= most);
  const flag = `--time-column ${columnList(layout, [...positionsOf(layout.time), at])}`;
  const advice = fits ? `If it is the ${part}, pass ${flag}. If it is another part` : "If it is";
  return `They differ in ${columnText(layout, at)}, which may be part of the time. ${advice}, rewrite the file with the complete time in one column`;
}

interface TierFacts {
  readonly isMany: boolean;
  readonly isMost: boolean;
  /** Whether the column's header or values suggest that it is part of the time. */
  readonly isTime: (at: number) => boolean;
}

/**
 * Ranks the columns that may hold a device, a measurement or part of the time, most likely first. Any column of
 * readings distinguishes a few rows by chance, so the fewer duplicates there are, the more a column must look like an
 * identifier.
 */
function tiersOf(
  groups: Groups,
  columns: readonly number[],
  names: readonly string[],
  { isMany, isMost, isTime }: TierFacts,
): readonly (readonly number[])[] {
  const all = groups.flat();
  const largest = groups.reduce((most, group) => Math.max(most, group.length), 0);
  const sizeOf = (at: number) => new Set(all.map((row) => row[at])).size;
  const isText = (at: number) =>
    all.some((row) => /^[^\d+.-]|\p{L}{2}/u.test(row[at] ?? "") && !/^(?:na|nan|null)$/i.test(row[at] ?? ""));
  const filled = columns.filter((at) => !VALUE_NAME.test(names[at] ?? "") && all.every((row) => row[at] !== ""));
  // A number that is unique per row, such as a record id, does not identify a device.
  const recurs = (at: number) => sizeOf(at) * 2 <= all.length;
  const isRecordId = (at: number) =>
    /^(?:(?:row|record|event|obs\w*|sample|reading) )?(?:id|key)\s*$/.test(wordsOf(names[at] ?? ""));
  const named = filled.filter(
    (at) => namesSource(names[at] ?? "") && (recurs(at) || (!isRecordId(at) && (isText(at) || groups.length < 10))),
  );
  const numbers = columns.filter((at) => !isText(at));
  const differInNumbers = groups.filter((group) => distinctBy([group], numbers) > 1).length * 2 > groups.length;
  const isLabel = (at: number) => isText(at) && (recurs(at) || sizeOf(at) <= largest) && !isDate(all[0]?.[at] ?? "");
  const texts = isMany && (differInNumbers || numbers.length === 0) ? filled.filter(isLabel) : [];
  const levels = isMost ? filled.filter((at) => !isText(at) && recurs(at) && sizeOf(at) <= largest) : [];
  const times = isMany ? filled.filter((at) => isTime(at) && sizeOf(at) <= largest && !isDate(all[0]?.[at] ?? "")) : [];
  const sources = (tier: readonly number[]) => tier.filter((at) => !isTime(at));
  return [sources(named), times, sources(texts), sources(levels)];
}

function measurementAmong(labels: readonly number[], names: readonly string[], hasValues: boolean): number | undefined {
  const has = (at: number, kind: RegExp) => kind.test(wordsOf(names[at] ?? ""));
  return labels.find((at) => has(at, MEASUREMENT_WORD)) ?? labels.findLast((at) => hasValues && !has(at, DEVICE_WORD));
}

/** Returns the flag to suggest if the rows seem to come from several sources, although no timestamp repeats. */
export function mixedSourcesIn({
  columns,
  measurementAt,
  deviceColumns,
  tagColumns,
  layout,
  options,
}: Plan): string | undefined {
  if (measurementAt !== undefined || deviceColumns.length + tagColumns.length > 0) return undefined;
  const label = columns.find(({ name, values }) => values.names > 1 && !name.startsWith("root.") && namesSource(name));
  if (label === undefined || columns.length < 2) return undefined;
  const hasValues = columns.some(({ name }) => VALUE_NAME.test(name));
  const source = hasFieldNames(options) ? "tag" : "device";
  const flag = measurementAmong([label.at], layout.titles.fields, hasValues) === undefined ? source : "measurement";
  return `--${flag}-column ${shellQuoted(label.name)}`;
}
