import { MAX_PATH_LENGTH, plainNode, RingtideError, splitSeries, tagNode, tagOfNode } from "@ringtide/common";
import type { SourcedColumn } from "@ringtide/query";
import {
  filledNode,
  filledNodes,
  hasPlaceholder,
  hasPlainSets,
  keyItemsOf,
  nodesOfTarget,
  SAME,
  type SelectIntoStatement,
  type SetInto,
  setIntoOf,
  withoutLastTags,
} from "@ringtide/sql";
import { type ColumnBatch, columnAt, countBits } from "@ringtide/tsfile";
import { inBlockGroups } from "./blocks.ts";
import { type Partition, rowsOfPartition, valuesOfKey } from "./partitions.ts";
import { isMonotonic, mayRepeatEarlierTimes, SeenTimes } from "./seen-times.ts";
import { isErrorOfTarget, type SkippedTargets } from "./skipped-targets.ts";
import { namedTwice, type RangeOf, requireCount, TARGET_BYTES, type Target, TOO_MANY_TARGETS } from "./targets.ts";

interface SetParts {
  readonly statement: SelectIntoStatement;
  /** The columns that are written, which excludes the keys. */
  readonly columns: readonly SourcedColumn[];
  readonly skipped: SkippedTargets;
  /** Throws if the targets may not take this much memory in total. */
  readonly requireMemory: (bytes: number, why: string) => void;
  readonly timeText: (ticks: bigint) => string;
}

type SetTarget = Target & { readonly times: SeenTimes };

/** A tag in the path of a target. */
interface Tag {
  readonly key: string;
  readonly node: string;
}

const TIME_BYTES = 64;
const TOO_MANY_TIMES = "INTO must check that no two of these unordered rows have the same target and time";

/**
 * The targets that the rows name. Each combination of keys gets the device that line protocol would write for such tags.
 * With plain tag sets, its memory does not depend on their number.
 */
export class SetTargets {
  /** One for each column, with `*` for the values of the keys. It sums up what the column's targets have written. */
  readonly totals: readonly Target[];
  /** The targets that were added since the caller last emptied this list. */
  readonly unchecked: Target[] = [];
  readonly #parts: SetParts;
  readonly #into: SetInto;
  /** If true, a key does not occur again after the next one has begun, and different keys have different targets. */
  readonly #isPlain: boolean;
  readonly #keepsAllTimes: boolean;
  /** The targets of each key, by column. A column gets one with its first value, or null if it has no valid path. */
  readonly #byKey = new Map<string, (SetTarget | null)[]>();
  /** The key that each target path belongs to. */
  readonly #owners = new Map<string, string>();
  #sizeBytes = 0;

  constructor(parts: SetParts) {
    const { statement, columns } = parts;
    this.#parts = parts;
    this.#into = setIntoOf(statement);
    const { keys, pathKey, measurements, isAligned } = this.#into;
    this.#isPlain = hasPlainSets(statement.select) && pathKey < 0;
    this.#keepsAllTimes = mayRepeatEarlierTimes(statement.select);
    const advice = keyItemsOf(statement.select).length > 0 ? ": the keys of GROUP BY become tags, so omit them" : "";
    if (!measurements.some(hasPlaceholder) && columns.length > 0)
      requireCount(measurements.length, columns.length, advice);
    const tags = keys.flatMap((key, at) => (at === pathKey ? [] : { key, node: `${plainNode(key)}:*` }));
    const paths = new Set<string>();
    this.totals = columns.map((column, place) => {
      const { device, measurement } = this.#namesOf(column, place, tags, undefined);
      const path = `${device}.${measurement}`;
      if (paths.has(path) && (pathKey < 0 || !hasPlaceholder(measurement))) throw namedTwice(path);
      paths.add(path);
      const { type } = column;
      return { sourceDevice: undefined, column, place, path, device, measurement, isAligned, type, written: 0 };
    });
  }

  /** Returns the targets for which the partition has values, in groups that can share a block. */
  of(partition: Partition, rangeOf: RangeOf | undefined): readonly (readonly Target[])[] {
    const { key = "" } = partition;
    const rows = rowsOfPartition(partition);
    const known = this.#byKey.get(key) ?? [];
    if (this.#isPlain) this.#byKey.clear();
    this.#byKey.set(key, known);
    const totals = this.totals.filter(({ place }) => {
      const { present } = columnAt(rows, place);
      return present === undefined || countBits(present, 0, rows.rows) > 0;
    });
    const added = totals.filter(({ place }) => known[place] === undefined);
    if (added.length > 0) this.#add(key, added, known, rangeOf);
    const targets = totals.flatMap(({ place }) => known[place] ?? []);
    if (this.#parts.statement.asLines === undefined)
      for (const target of targets) this.#requireOneValuePerTime(rows, target);
    // Rows of one time are left only if they have different columns. A block cannot repeat a time.
    return isMonotonic(rows) ? inBlockGroups(targets) : targets.map((target) => [target]);
  }

  #add(key: string, totals: readonly Target[], known: (SetTarget | null)[], rangeOf: RangeOf | undefined): void {
    const { keys, pathKey } = this.#into;
    const values = valuesOfKey(key);
    const tags = keys.flatMap((name, at) => {
      const value = values[at] ?? null;
      return value === null || at === pathKey ? [] : { key: name, node: tagNode(name, value) };
    });
    const source = pathKey < 0 ? undefined : nodesOfTarget(values[pathKey] ?? "");
    const range = rangeOf?.({ sourceDevice: key, column: (totals[0] as Target).column });
    const shared = this.#isPlain ? this.#deviceOf(this.#into.device, tags) : undefined;
    for (const total of totals) {
      const { column, place, isAligned, type } = total;
      try {
        const { device, measurement } =
          shared === undefined
            ? this.#namesOf(column, place, tags, source)
            : { device: shared, measurement: total.measurement };
        const path = `${device}.${measurement}`;
        this.#register(path, key);
        const times = new SeenTimes(this.#keepsAllTimes);
        const target = {
          sourceDevice: key,
          column,
          place,
          path,
          device,
          measurement,
          isAligned,
          type,
          written: 0,
          total,
          range,
          times,
        };
        known[place] = target;
        this.unchecked.push(target);
      } catch (error) {
        if (!isErrorOfTarget(error)) throw error;
        known[place] = null;
        this.#parts.skipped.add(undefined, error);
      }
    }
  }

  /** `sourceDevice` is the device of the rows, if they have one. It is undefined for `totals`, whose placeholders stay. */
  #namesOf(
    column: SourcedColumn,
    place: number,
    tags: readonly Tag[],
    sourceDevice: readonly string[] | undefined,
  ): Pick<Target, "device" | "measurement"> {
    const { device, measurements, pathKey } = this.#into;
    const series = nodesOfTarget(column.series);
    const last = series.at(-1) ?? "";
    const name = measurements[place % measurements.length] as string;
    if (this.#isPlain || (pathKey >= 0 && sourceDevice === undefined))
      return { device: this.#deviceOf(device, tags), measurement: name === SAME ? last : name };
    const source = sourceDevice ?? series.slice(0, -1);
    if (source[0] !== "root" && device.some(hasPlaceholder))
      throw new RingtideError(
        "SQL_SEMANTIC",
        `INTO has no source device to fill its placeholders for the column ${column.name}: add ALIGN BY DEVICE, or name the target device`,
      );
    const measurement = name === SAME ? last : filledNode(name, [...source, last]);
    return { device: this.#deviceOf(filledNodes(device, source), tags), measurement };
  }

  #deviceOf(nodes: readonly string[], tags: readonly Tag[]): string {
    const { keys, pathKey } = this.#into;
    return (keys.some((_, at) => at !== pathKey) ? withTags(nodes, tags) : nodes).join(".");
  }

  /** Throws if the path is invalid, or if other rows are written to it. */
  #register(path: string, key: string): void {
    if (!this.#isPlain) this.#reserve(TARGET_BYTES + 2 * path.length, TOO_MANY_TARGETS);
    if (path.length > MAX_PATH_LENGTH) throw tooLong(path);
    if (this.#isPlain) return;
    splitSeries(path);
    const owner = this.#owners.get(path);
    if (owner === key) throw namedTwice(path);
    if (owner !== undefined)
      throw new RingtideError(
        "SQL_SEMANTIC",
        `INTO would write the rows of several devices to ${path}: use a target that keeps them apart, such as root.results.::(a, b)`,
        { details: { path } },
      );
    this.#owners.set(path, key);
  }

  /** Otherwise one value would silently replace another. */
  #requireOneValuePerTime(rows: ColumnBatch, target: SetTarget): void {
    const { statement, skipped, timeText } = this.#parts;
    if (skipped.has(target)) return;
    if (this.#keepsAllTimes) this.#reserve(rows.rows * TIME_BYTES, TOO_MANY_TIMES);
    const { place, path, times } = target;
    const repeated = times.add(rows, place);
    if (repeated === undefined) return;
    const cause =
      statement.select.subquery === undefined
        ? "devices of one tag set: aggregate them with GROUP BY time(), or add the keys that distinguish the devices to ALIGN BY TAGS"
        : "different rows of the subquery: aggregate them, or keep them apart with ALIGN BY DEVICE or ALIGN BY TAGS(column) in the outer query";
    const message = `INTO has several values for ${path} at ${timeText(repeated)}, from ${cause}`;
    skipped.add(target, new RingtideError("SQL_SEMANTIC", message, { details: { path } }));
  }

  #reserve(bytes: number, why: string): void {
    this.#sizeBytes += bytes;
    this.#parts.requireMemory(this.#sizeBytes, why);
  }
}

/** Sorts the tags in among those at the end of the device, by key, as line protocol does. */
export function withTags(device: readonly string[], all: readonly Tag[]): readonly string[] {
  // A placeholder may have copied the tag from the source device.
  const tags = all.filter(({ node }) => !device.includes(node, 2));
  const own = device.map((node) => ({ key: tagOfNode(node)?.[0] ?? "", node }));
  const twice = tags.find(({ key }) => own.slice(2).some((tag) => tag.key === key));
  if (twice !== undefined)
    throw new RingtideError(
      "SQL_SEMANTIC",
      `the INTO target ${device.join(".")} already has the tag ${twice.key}: rename that key of the query with AS`,
    );
  const parent = withoutLastTags(device);
  const sorted = [...own.slice(parent.length), ...tags].sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key));
  return [...parent, ...sorted.map(({ node }) => node)];
}

function tooLong(path: string): RingtideError {
  const shown = `${path.slice(0, 120)}...${path.slice(-40)}`.toWellFormed();
  return new RingtideError(
    "PATH_INVALID",
    `the INTO target ${shown} has ${path.length} characters, and the limit is ${MAX_PATH_LENGTH}: use a shorter target or fewer keys, or exclude this tag set in WHERE`,
  );
}
