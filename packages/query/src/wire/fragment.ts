import {
  ByteReader,
  ByteWriter,
  encodedMessage,
  type GroupNumber,
  RingtideError,
  type SentFragment,
} from "@ringtide/common";
import { areEncodedRanges } from "@ringtide/engine";
import { AGGREGATES, type SchemaSearch } from "@ringtide/sql";
import { commonEncoderVersion, type EncoderVersion, seriesTypeNamed, typeName } from "@ringtide/tsfile";
import type { AskedProperties } from "../asked-properties.ts";
import { seriesTypeFrom } from "../columns.ts";
import type { FillRule } from "../fill-rule.ts";
import type { Fragment, Operation, PathTags, ReplicaStep, RowsPlan, SetsOperation } from "../model.ts";
import type { Resumed } from "../resumed.ts";
import { filtersOnCoordinator } from "../series.ts";
import type { WindowSpec } from "../window-spec.ts";
import { readHeld, readMeters, writeHeld, writeMeters } from "./held.ts";
import { choiceFrom, readList, readOptional, writeChoice, writeList, writeOptional } from "./lists.ts";
import { decodeMessage, encodeSeries } from "./message.ts";
import { readPredicate, writePredicate } from "./predicate.ts";

type Condition = Pick<Fragment, "filterPatterns" | "predicate">;

/** Converts a group's steps to their wire form: a condition and one operation. */
export function operationFor(
  { source, replicaSteps, steps }: RowsPlan,
  group: GroupNumber,
): Condition & { readonly operation: Operation } {
  const marks = replicaSteps.some(({ kind }) => kind === "mark");
  if (marks && group !== source.filterGroup)
    return { filterPatterns: [], predicate: undefined, operation: operationOf(undefined, "here") };
  const filters = marks || replicaSteps.some(({ kind }) => kind === "filter");
  return {
    filterPatterns: source.filterPatterns,
    predicate: filters ? source.predicate : undefined,
    operation: operationOf(
      replicaSteps.at(-1),
      marks ? "mark" : filtersOnCoordinator({ source, steps }) ? "later" : "here",
    ),
  };
}

function operationOf(last: ReplicaStep | undefined, filter: "here" | "mark" | "later"): Operation {
  switch (last?.kind) {
    case "windows":
      return { kind: "aggregate", items: last.items, windows: last.windows, levels: last.levels };
    case "lastPoints":
      return { kind: "last" };
    case "fillAt":
      return { kind: "fill", time: last.time, rules: last.rules };
    case "limit":
      return { kind: "raw", filter, offset: last.offset, limit: last.limit };
    case "filter":
    case "mark":
    case undefined:
      return { kind: "raw", filter, offset: 0, limit: undefined };
  }
}

/** The base fragment version. The flags below are added to it. */
const PLAIN = 2;
/** Set for every `aggregate` operation. Replicas of 0.6.0 name its columns only with this flag. */
const NAMES_COLUMNS = 1;
/** Asks the replica to number its series. */
const NUMBERS_SERIES = 2;
/** A list of visible paths follows the base fields. */
const HIDES_SERIES = 4;
/** Asks the replica to count blocks. */
const COUNTS_BLOCKS = 8;
/** The `AskedProperties` follow. Always set. */
const HAS_PROPERTIES = 16;
/** `TakesPoints` follows all other fields. */
const TAKES_POINTS = 32;
/** Asks for the rows of many devices per message. */
const STREAMS_DEVICES = 64;
const KINDS = [
  "raw",
  "aggregate",
  "last",
  "fill",
  "listSeries",
  "listDevices",
  "listChildren",
  "count",
  "listTags",
  "summary",
  "sets",
  "countTypes",
  "countDeleted",
  "countDeletedRanges",
  "listDeleted",
  "countUntagged",
] as const;
const SUMMARIES = ["names", "tag values", "series", "columns"] as const;
const FILTERS = ["here", "mark", "later"] as const;
/** Code 1 is no longer used. */
const METHOD_CODES: Readonly<Record<FillRule["method"], number>> = { previous: 0, linear: 2, untilLast: 3 };
const METHODS = Object.keys(METHOD_CODES) as readonly FillRule["method"][];

const BY_DEVICE = 1;
/** Always set. Without it, replicas of 0.6.0 do not match `"d 1"` with `d*`. */
const IGNORES_QUOTES = 2;
/** The name of the user follows these flags. */
const HAS_USER = 4;

/** Spares a replica on the coordinator's node the encoding. */
export class UnencodedFragment {
  readonly fragment: Fragment;
  #bytes: Uint8Array | undefined;

  constructor(fragment: Fragment) {
    this.fragment = fragment;
  }

  encode(): Uint8Array {
    this.#bytes ??= encodeFragment(this.fragment);
    return this.#bytes;
  }
}

export function encodeFragment(fragment: Fragment): Uint8Array {
  const out = new ByteWriter();
  const { visible, takesPoints, user } = fragment;
  out.u8(
    PLAIN +
      (fragment.operation.kind === "aggregate" ? NAMES_COLUMNS : 0) +
      (fragment.numbersSeries ? NUMBERS_SERIES : 0) +
      (visible === undefined ? 0 : HIDES_SERIES) +
      HAS_PROPERTIES +
      (takesPoints === undefined ? 0 : TAKES_POINTS) +
      (fragment.streamsDevices === true ? STREAMS_DEVICES : 0) +
      (fragment.countsBlocks ? COUNTS_BLOCKS : 0),
  );
  writeList(out, fragment.patterns, (text) => out.text(text));
  writeList(out, fragment.filterPatterns, (text) => out.text(text));
  out.i64(fragment.range.from).i64(fragment.range.to);
  writeOptional(out, fragment.predicate, (predicate) => writePredicate(out, predicate));
  out.u8((fragment.byDevice ? BY_DEVICE : 0) + IGNORES_QUOTES + (user === undefined ? 0 : HAS_USER));
  if (user !== undefined) out.text(user);
  out.u8(fragment.descending ? 1 : 0).u8(fragment.compact ?? 0);
  out.u53(fragment.maxMemoryBytes);
  writeList(out, fragment.expired, ({ path, from }) => out.text(path).i64(from));
  writeOperation(out, fragment.operation);
  if (visible !== undefined) writeList(out, visible, (path) => out.text(path));
  writeProperties(out, fragment);
  if (takesPoints !== undefined)
    writeOptional(out.u32(takesPoints.roomBytes), takesPoints.digest, (digest) => out.i64(digest));
  return out.view();
}

function readSelection(input: ByteReader): Pick<Fragment, "byDevice" | "user"> {
  const flags = input.u8();
  if ((flags & IGNORES_QUOTES) === 0) throw tooOld();
  return { byDevice: (flags & BY_DEVICE) !== 0, user: (flags & HAS_USER) === 0 ? undefined : input.text() };
}

/** A node of 0.6.0 sends such a fragment only until it has learned that the cluster has reached version 6. */
function tooOld(): RingtideError {
  return new RingtideError(
    "FORMAT_UNKNOWN",
    "query fragment is of a cluster version before 6: run the query again, or through another node",
  );
}

function encoderIn(input: ByteReader): EncoderVersion | undefined {
  const version = input.u8();
  return version === 0 ? undefined : commonEncoderVersion(version);
}

/** Throws FRAME_MALFORMED for bytes that `encodeFragment` did not write, and FORMAT_UNKNOWN for an unknown version. */
export function decodeFragment(sent: SentFragment): Fragment {
  if (sent instanceof UnencodedFragment) return sent.fragment;
  const input = new ByteReader(encodedMessage(sent), "query fragment");
  const version = input.u8();
  const newest =
    PLAIN +
    NAMES_COLUMNS +
    NUMBERS_SERIES +
    HIDES_SERIES +
    COUNTS_BLOCKS +
    HAS_PROPERTIES +
    TAKES_POINTS +
    STREAMS_DEVICES;
  if (version < PLAIN || version > newest) {
    throw new RingtideError(
      "FORMAT_UNKNOWN",
      `query fragment has version ${version}; this node supports ${PLAIN} to ${newest}`,
    );
  }
  if (((version - PLAIN) & HAS_PROPERTIES) === 0) throw tooOld();
  const fragment: Fragment = {
    patterns: readList(input, 4, () => input.text()),
    filterPatterns: readList(input, 4, () => input.text()),
    range: { from: input.i64(), to: input.i64() },
    predicate: readOptional(input, () => readPredicate(input)),
    ...readSelection(input),
    descending: input.u8() === 1,
    compact: encoderIn(input),
    numbersSeries: ((version - PLAIN) & NUMBERS_SERIES) !== 0,
    countsBlocks: ((version - PLAIN) & COUNTS_BLOCKS) !== 0,
    maxMemoryBytes: input.u53(),
    expired: readList(input, 12, () => ({ path: input.text(), from: input.i64() })),
    operation: readOperation(input),
    visible: ((version - PLAIN) & HIDES_SERIES) === 0 ? undefined : readList(input, 4, () => input.text()),
    ...(((version - PLAIN) & STREAMS_DEVICES) !== 0 && { streamsDevices: true }),
    ...readProperties(input),
    ...(((version - PLAIN) & TAKES_POINTS) !== 0 && {
      takesPoints: { roomBytes: input.u32(), digest: readOptional(input, () => input.i64()) },
    }),
  };
  input.end();
  const { operation } = fragment;
  if ("items" in operation && operation.items.some((item) => item.pattern >= fragment.patterns.length)) {
    input.fail("aggregate refers to an unknown pattern");
  }
  return fragment;
}

/** Marks the number as a bit set of levels 0 to 30. */
const SEVERAL_LEVELS = 0x80000000;

function writeLevels(out: ByteWriter, levels: readonly number[]): void {
  const [first = 0, ...others] = levels;
  out.u32(others.length === 0 ? first : levels.reduce((bits, level) => bits + 2 ** level, SEVERAL_LEVELS));
}

function readLevels(input: ByteReader): readonly number[] {
  const written = input.u32();
  if (written < SEVERAL_LEVELS) return [written];
  return Array.from({ length: 31 }, (_, level) => level).filter((level) => ((written >>> level) & 1) === 1);
}

function writeOperation(out: ByteWriter, operation: Operation): void {
  writeChoice(out, KINDS, operation.kind);
  switch (operation.kind) {
    case "raw":
      writeChoice(out, FILTERS, operation.filter);
      out.u53(operation.offset);
      writeOptional(out, operation.limit, (limit) => out.u53(limit));
      return;
    case "aggregate":
      writeList(out, operation.items, (item) => {
        writeChoice(out, AGGREGATES, item.name);
        out.u32(item.pattern).u32(item.item);
      });
      writeOptional(out, operation.windows, (windows) => writeWindows(out, windows));
      writeOptional(out, operation.levels, (levels) => writeLevels(out, levels));
      return;
    case "sets":
      writeSetsOperation(out, operation);
      return;
    case "fill":
      out.i64(operation.time);
      writeList(out, operation.rules, (rule) => {
        writeOptional(out, rule.type, (type) => out.u8(type));
        out.u8(METHOD_CODES[rule.method]);
        writeOptional(out, rule.before, (ticks) => out.i64(ticks));
        writeOptional(out, rule.after, (ticks) => out.i64(ticks));
      });
      return;
    case "listSeries":
    case "listDevices":
      writeOptional(out, operation.limit, (limit) => out.u53(limit));
      return;
    case "listTags":
      writeOptional(out, operation.key, (key) => out.text(key));
      writeOptional(out, operation.limit, (limit) => out.u53(limit));
      return;
    case "summary":
      writeChoice(out, SUMMARIES, operation.of);
      writeList(out, operation.keys, (key) => out.text(key));
      writeOptional(out, operation.limit, (limit) => out.u53(limit));
      return;
    case "listDeleted":
    case "countUntagged":
      return;
    case "countDeletedRanges":
      out.text(operation.ranges).u32(operation.maxDevices);
      return;
    case "countDeleted":
      out.u32(operation.maxDevices);
      return;
    case "count":
      writeOptional(out, operation.level, (level) => out.u32(level));
      return;
    case "last":
    case "listChildren":
    case "countTypes":
      return;
  }
}

function readOperation(input: ByteReader): Operation {
  const kind = choiceFrom(input, KINDS);
  switch (kind) {
    case "raw":
      return {
        kind,
        filter: choiceFrom(input, FILTERS),
        offset: input.u53(),
        limit: readOptional(input, () => input.u53()),
      };
    case "aggregate":
      return {
        kind,
        items: readList(input, 9, () => ({
          name: choiceFrom(input, AGGREGATES),
          pattern: input.u32(),
          item: input.u32(),
        })),
        windows: readOptional(input, () => readWindows(input)),
        levels: readOptional(input, () => readLevels(input)),
      };
    case "sets":
      return readSetsOperation(input);
    case "fill":
      return { kind, time: input.i64(), rules: readList(input, 4, () => readRule(input)) };
    case "listSeries":
    case "listDevices":
      return { kind, limit: readOptional(input, () => input.u53()) };
    case "listTags":
      return { kind, key: readOptional(input, () => input.text()), limit: readOptional(input, () => input.u53()) };
    case "summary":
      return {
        kind,
        of: choiceFrom(input, SUMMARIES),
        keys: readList(input, 4, () => input.text()),
        limit: readOptional(input, () => input.u53()),
      };
    case "listDeleted":
    case "countUntagged":
      return { kind };
    case "countDeletedRanges": {
      const ranges = input.text();
      return areEncodedRanges(ranges) ? { kind, ranges, maxDevices: input.u32() } : input.fail("invalid time ranges");
    }
    case "countDeleted":
      return { kind, maxDevices: input.u32() };
    case "count":
      return { kind, level: readOptional(input, () => input.u32()) };
    case "last":
    case "listChildren":
    case "countTypes":
      return { kind };
  }
}

function readMethod(input: ByteReader): FillRule["method"] {
  const code = input.u8();
  return METHODS.find((method) => METHOD_CODES[method] === code) ?? input.fail(`code ${code} is not a FILL method`);
}

function readRule(input: ByteReader): FillRule {
  return {
    type: readOptional(input, () => seriesTypeFrom(input.u8())),
    method: readMethod(input),
    before: readOptional(input, () => input.i64()),
    after: readOptional(input, () => input.i64()),
  };
}

const KEEPS_EMPTY_SETS = 1;
const FOR_TAG_GROUPS = 2;
/** `maxNameBytes` follows the flags. */
const NUMBERS_DEVICES = 4;
/** `table` follows that. */
const COPIES_TABLE = 8;
/** `earlyEnough` comes last. */
const HAS_EARLY_ENOUGH = 16;

function writeSetsOperation(out: ByteWriter, operation: SetsOperation): void {
  writeList(out, operation.keys, (key) => out.text(key));
  writeList(out, operation.items, ({ name, pattern, item }) => {
    writeOptional(out, name, (aggregate) => writeChoice(out, AGGREGATES, aggregate));
    out.u32(pattern).u32(item);
  });
  writeList(out, operation.tags, (key) => out.text(key));
  writeOptional(out, operation.windows, (windows) => writeWindows(out, windows));
  writeOptional(out, operation.maxRows, (rows) => out.u53(rows));
  out.u8(operation.reversesSets ? 1 : 0);
  const { keepsEmptySets, isForTagGroups, maxNameBytes, table, earlyEnough } = operation;
  out.u8(
    (keepsEmptySets ? KEEPS_EMPTY_SETS : 0) +
      (isForTagGroups === true ? FOR_TAG_GROUPS : 0) +
      (maxNameBytes === undefined ? 0 : NUMBERS_DEVICES) +
      (table === undefined ? 0 : COPIES_TABLE) +
      (earlyEnough === undefined ? 0 : HAS_EARLY_ENOUGH),
  );
  if (maxNameBytes !== undefined) out.u53(maxNameBytes);
  if (table !== undefined) out.u53(table.id).u32(table.count).u53(table.roomBytes);
  if (earlyEnough !== undefined) out.i64(earlyEnough);
}

function readSetsOperation(input: ByteReader): SetsOperation {
  const keys = readList(input, 4, () => input.text());
  const items = readList(input, 9, () => ({
    name: readOptional(input, () => choiceFrom(input, AGGREGATES)),
    pattern: input.u32(),
    item: input.u32(),
  }));
  if (new Set(items.map(({ name }) => name === undefined)).size > 1) input.fail("items mix points and aggregates");
  const tags = readList(input, 4, () => input.text());
  const windows = readOptional(input, () => readWindows(input));
  const maxRows = readOptional(input, () => input.u53());
  const reversesSets = input.u8() === 1;
  const flags = input.u8();
  return {
    kind: "sets",
    keys,
    items,
    tags,
    windows,
    maxRows,
    reversesSets,
    keepsEmptySets: (flags & KEEPS_EMPTY_SETS) !== 0,
    ...((flags & FOR_TAG_GROUPS) !== 0 && { isForTagGroups: true }),
    ...((flags & NUMBERS_DEVICES) !== 0 && { maxNameBytes: input.u53() }),
    ...((flags & COPIES_TABLE) !== 0 && { table: { id: input.u53(), count: input.u32(), roomBytes: input.u53() } }),
    ...((flags & HAS_EARLY_ENOUGH) !== 0 && { earlyEnough: input.i64() }),
  };
}

const WINDOW_KINDS = ["regular", "listed"] as const;
const LABELS = ["first", "last"] as const;

function writeWindows(out: ByteWriter, windows: WindowSpec): void {
  writeChoice(out, WINDOW_KINDS, windows.kind);
  if (windows.kind === "regular") {
    out.i64(windows.first).i64(windows.last).i64(windows.interval).i64(windows.step).u53(windows.count);
    writeChoice(out, LABELS, windows.label);
    return;
  }
  for (const times of [windows.firsts, windows.lasts, windows.labels]) writeList(out, times, (time) => out.i64(time));
}

function readWindows(input: ByteReader): WindowSpec {
  const kind = choiceFrom(input, WINDOW_KINDS);
  if (kind === "regular") {
    const first = input.i64();
    const last = input.i64();
    const interval = input.i64();
    const step = input.i64();
    const count = input.u53();
    if (interval <= 0n || step <= 0n) input.fail("window interval or step is not positive");
    return { kind, first, last, interval, step, count, label: choiceFrom(input, LABELS) };
  }
  const times = (): bigint[] => readList(input, 8, () => input.i64());
  const firsts = times();
  const lasts = times();
  const labels = times();
  if (lasts.length !== firsts.length || labels.length !== firsts.length) input.fail("window lists differ in length");
  return { kind, firsts, lasts, labels };
}

const SEARCH_KINDS = ["tag", "path", "type", "template", "terms"] as const satisfies readonly SchemaSearch["kind"][];

const NEEDS_POINT = 1;
/** `PathTags` follows the other properties. */
const HAS_PATH_TAGS = 2;
/** `Resumed` follows `PathTags`. */
const IS_RESUMED = 4;
/** `HeldAggregation` and `onlyLastBefore` follow `Resumed`. */
const HAS_HELD = 8;
const LOOKS_BACK = 16;
const REPORTS_FINDINGS = 32;
/** `RawMeters` and `maxSeries` come last. */
const HAS_METERS = 64;
const LIMITS_SERIES = 128;

/** The flags of `PathTags`. */
const FILTERS_DEVICES = 1;
const HAS_TYPES = 2;
const HAS_SKIPPED = 4;
const HAS_COMPANIONS = 8;
const HAS_ROW_MARKER = 16;

type Properties = AskedProperties & Pick<Fragment, "pathTags" | "resumed" | "held" | "onlyLastBefore" | "meters">;

function writeProperties(out: ByteWriter, properties: Properties): void {
  const { search, needsPoint, tagKeys, pathTags, resumed, held, onlyLastBefore } = properties;
  writeOptional(out, search, (one) => writeSearch(out, one));
  const added =
    (pathTags === undefined ? 0 : HAS_PATH_TAGS) +
    (resumed === undefined ? 0 : IS_RESUMED) +
    (held === undefined ? 0 : HAS_HELD) +
    (properties.reportsFindings === true ? REPORTS_FINDINGS : 0) +
    (properties.meters === undefined ? 0 : HAS_METERS) +
    (properties.maxSeries === undefined ? 0 : LIMITS_SERIES) +
    (onlyLastBefore === undefined ? 0 : LOOKS_BACK);
  out.u8((needsPoint === true ? NEEDS_POINT : 0) + added);
  writeList(out, tagKeys ?? [], (key) => out.text(key));
  if (pathTags !== undefined) writePathTags(out, pathTags);
  if (resumed !== undefined) writeResumed(out, resumed);
  if (held !== undefined) writeHeld(out, held);
  if (onlyLastBefore !== undefined) out.i64(onlyLastBefore);
  if (properties.meters !== undefined) writeMeters(out, properties.meters);
  if (properties.maxSeries !== undefined) out.u53(properties.maxSeries);
}

function writePathTags(out: ByteWriter, pathTags: PathTags): void {
  writeOptional(out, pathTags.condition, (condition) => writePredicate(out, condition));
  writeList(out, pathTags.fullPatterns, (text) => out.text(text));
  const { filtersDevices, wildcardTypes, skipped, companions, rowMarker } = pathTags;
  const lists = (wildcardTypes === undefined ? 0 : HAS_TYPES) + (skipped === undefined ? 0 : HAS_SKIPPED);
  const names = (companions === undefined ? 0 : HAS_COMPANIONS) + (rowMarker === undefined ? 0 : HAS_ROW_MARKER);
  out.u8((filtersDevices ? FILTERS_DEVICES : 0) + lists + names);
  writeTypes(out, pathTags);
  if (companions !== undefined) writeList(out, companions, (name) => out.text(name));
  if (rowMarker !== undefined) out.text(rowMarker);
}

function writeTypes(out: ByteWriter, { wildcardTypes, skipped }: PathTags): void {
  if (wildcardTypes !== undefined) writeList(out, wildcardTypes, (type) => out.text(typeName(type)));
  if (skipped !== undefined) writeList(out, [...skipped], (key) => out.text(key));
}

function readProperties(input: ByteReader): Properties {
  const search = readOptional(input, () => readSearch(input));
  const flags = input.u8();
  const tagKeys = readList(input, 4, () => input.text());
  return {
    ...(search && { search }),
    ...((flags & NEEDS_POINT) !== 0 && { needsPoint: true }),
    ...((flags & REPORTS_FINDINGS) !== 0 && { reportsFindings: true }),
    ...(tagKeys.length > 0 && { tagKeys }),
    ...((flags & HAS_PATH_TAGS) !== 0 && { pathTags: readPathTags(input) }),
    ...((flags & IS_RESUMED) !== 0 && { resumed: readResumed(input) }),
    ...((flags & HAS_HELD) !== 0 && { held: readHeld(input) }),
    ...((flags & LOOKS_BACK) !== 0 && { onlyLastBefore: input.i64() }),
    ...((flags & HAS_METERS) !== 0 && { meters: readMeters(input) }),
    ...((flags & LIMITS_SERIES) !== 0 && { maxSeries: input.u53() }),
  };
}

function readPathTags(input: ByteReader): PathTags {
  const condition = readOptional(input, () => readPredicate(input));
  const fullPatterns = readList(input, 4, () => input.text());
  const flags = input.u8();
  return {
    condition,
    fullPatterns,
    filtersDevices: (flags & FILTERS_DEVICES) !== 0,
    ...((flags & HAS_TYPES) !== 0 && { wildcardTypes: readList(input, 4, () => seriesTypeNamed(input.text())) }),
    ...((flags & HAS_SKIPPED) !== 0 && { skipped: new Set(readList(input, 4, () => input.text())) }),
    ...((flags & HAS_COMPANIONS) !== 0 && { companions: readList(input, 4, () => input.text()) }),
    ...((flags & HAS_ROW_MARKER) !== 0 && { rowMarker: input.text() }),
  };
}

/** Identifies the series that a fragment's tags choose, for the key of a cache. */
export function choiceKey({ pathTags }: Pick<Fragment, "pathTags">): string | undefined {
  if (pathTags === undefined) return undefined;
  const out = new ByteWriter();
  writePathTags(out, pathTags);
  return out.view().join();
}

function writeSearch(out: ByteWriter, search: SchemaSearch): void {
  writeChoice(out, SEARCH_KINDS, search.kind);
  switch (search.kind) {
    case "tag":
      out.text(search.key).text(search.value);
      out.u8(search.isPart ? 1 : 0);
      return;
    case "path":
      out.text(search.part);
      return;
    case "type":
      out.text(search.type);
      return;
    case "template":
      writeOptional(out, search.name, (name) => out.text(name));
      out.u8(search.negated ? 1 : 0);
      return;
    case "terms":
      writeList(out, search.words, (word) => out.text(word));
      writeList(out, search.tags, ([key, value]) => out.text(key).text(value));
      return;
  }
}

function readSearch(input: ByteReader): SchemaSearch {
  const kind = choiceFrom(input, SEARCH_KINDS);
  switch (kind) {
    case "tag":
      return { kind, key: input.text(), value: input.text(), isPart: input.u8() === 1 };
    case "path":
      return { kind, part: input.text() };
    case "type":
      return { kind, type: typeName(seriesTypeNamed(input.text())) };
    case "template":
      return { kind, name: readOptional(input, () => input.text()), negated: input.u8() === 1 };
    case "terms":
      return {
        kind,
        words: readList(input, 4, () => input.text()),
        tags: readList(input, 8, () => [input.text(), input.text()] as const),
      };
  }
}

const PARTS = ["only", "after"] as const;

/** The series are written as the messages in which a replica names them. */
function writeResumed(out: ByteWriter, { series, part }: Resumed): void {
  writeList(out, Array.from(encodeSeries(series)), (message) => out.bytes(encodedMessage(message)));
  writeOptional(out, part, ({ kind, key }) => {
    writeChoice(out, PARTS, kind);
    out.text(key);
  });
}

function readResumed(input: ByteReader): Resumed {
  const messages = readList(input, 4, () => decodeMessage(input.bytes()));
  return {
    series: messages.flatMap((one) =>
      one.kind === "series" ? one.series : input.fail(`${one.kind} in place of series`),
    ),
    part: readOptional(input, () => ({ kind: choiceFrom(input, PARTS), key: input.text() })),
  };
}
