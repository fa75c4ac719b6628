import { ByteReader, ByteWriter, type GroupNumber, RingtideError } from "@ringtide/common";
import { AGGREGATES } from "@ringtide/sql";
import { commonEncoderVersion, type EncoderVersion } from "@ringtide/tsfile";
import { seriesTypeFrom } from "../columns.ts";
import type { FillRule } from "../fill-rule.ts";
import type { Fragment, Operation, RowsPlan, StepBelow } from "../model.ts";
import { choiceFrom, readList, readOptional, writeChoice, writeList, writeOptional } from "./lists.ts";
import { readPredicate, writePredicate } from "./predicate.ts";
import { readProperties, writeProperties } from "./properties.ts";
import { readSetsOperation, writeSetsOperation } from "./sets.ts";
import { readWindows, writeWindows } from "./windows.ts";

type Condition = Pick<Fragment, "filterPatterns" | "predicate">;

/** Converts a group's steps to the wire form that all releases understand: a condition and one operation. */
export function operationFor(
  { source, below, above }: RowsPlan,
  group: GroupNumber,
): Condition & { readonly operation: Operation } {
  const marks = below.some(({ kind }) => kind === "mark");
  if (marks && group !== source.filterGroup)
    return { filterPatterns: [], predicate: undefined, operation: operationOf(undefined, "here") };
  const filters = marks || below.some(({ kind }) => kind === "filter");
  const filtersAbove = above.some(({ kind }) => kind === "filter");
  return {
    filterPatterns: source.filterPatterns,
    predicate: filters ? source.predicate : undefined,
    operation: operationOf(below.at(-1), marks ? "mark" : filtersAbove ? "later" : "here"),
  };
}

function operationOf(last: StepBelow | undefined, filter: "here" | "mark" | "later"): Operation {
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

/** The base fragment version, which all releases understand. The flags below are added to it. */
const PLAIN = 2;
/** Ask the replica to identify its columns and to number its series. They add no fields. */
const NAMES_COLUMNS = 1;
const NUMBERS_SERIES = 2;
/** A list of visible paths follows the base fields. Requires cluster version 3. */
const HIDES_SERIES = 4;
/** Asks the replica to count blocks. Requires cluster version 3. */
const COUNTS_BLOCKS = 8;
/** The `AskedProperties` follow. Requires cluster version 3. */
const HAS_PROPERTIES = 16;
/** `TakesPoints` follows all other fields. Requires cluster version 3. */
const TAKES_POINTS = 32;
/** Asks for the rows of many devices per message. Supported from cluster version 4. */
const STREAMS_DEVICES = 64;
/** `listTags` and the kinds after it require cluster version 4, and `countTypes` version 5. */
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
] as const;
const SUMMARIES = ["names", "tag values", "series"] as const;
const FILTERS = ["here", "mark", "later"] as const;
/** `linear` and `untilLast` require cluster version 3. Before that, FILL(linear) is sent as `weighted`. */
const METHODS = ["previous", "weighted", "linear", "untilLast"] as const satisfies readonly FillRule["method"][];

export function encodeFragment(fragment: Fragment): Uint8Array {
  const out = new ByteWriter();
  const { visible, takesPoints } = fragment;
  out.u8(
    PLAIN +
      (fragment.namesColumns ? NAMES_COLUMNS : 0) +
      (fragment.numbersSeries ? NUMBERS_SERIES : 0) +
      (visible === undefined ? 0 : HIDES_SERIES) +
      (fragment.hasProperties === true ? HAS_PROPERTIES : 0) +
      (takesPoints === undefined ? 0 : TAKES_POINTS) +
      (fragment.streamsDevices === true ? STREAMS_DEVICES : 0) +
      (fragment.countsBlocks ? COUNTS_BLOCKS : 0),
  );
  writeList(out, fragment.patterns, (text) => out.text(text));
  writeList(out, fragment.filterPatterns, (text) => out.text(text));
  out.i64(fragment.range.from).i64(fragment.range.to);
  writeOptional(out, fragment.predicate, (predicate) => writePredicate(out, predicate));
  out
    .u8(fragment.byDevice ? 1 : 0)
    .u8(fragment.descending ? 1 : 0)
    .u8(fragment.compact ?? 0);
  out.u53(fragment.maxMemoryBytes);
  writeList(out, fragment.expired, ({ path, from }) => out.text(path).i64(from));
  writeOperation(out, fragment.operation);
  if (visible !== undefined) writeList(out, visible, (path) => out.text(path));
  if (fragment.hasProperties === true) writeProperties(out, fragment);
  if (takesPoints !== undefined)
    writeOptional(out.u32(takesPoints.roomBytes), takesPoints.digest, (digest) => out.i64(digest));
  return out.view();
}

function encoderIn(input: ByteReader): EncoderVersion | undefined {
  const version = input.u8();
  return version === 0 ? undefined : commonEncoderVersion(version);
}

/** Throws FRAME_MALFORMED for bytes that `encodeFragment` did not write, and FORMAT_UNKNOWN for an unknown version. */
export function decodeFragment(bytes: Uint8Array): Fragment {
  const input = new ByteReader(bytes, "query fragment");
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
  const fragment: Fragment = {
    patterns: readList(input, 4, () => input.text()),
    filterPatterns: readList(input, 4, () => input.text()),
    range: { from: input.i64(), to: input.i64() },
    predicate: readOptional(input, () => readPredicate(input)),
    byDevice: input.u8() === 1,
    descending: input.u8() === 1,
    compact: encoderIn(input),
    namesColumns: ((version - PLAIN) & NAMES_COLUMNS) !== 0,
    numbersSeries: ((version - PLAIN) & NUMBERS_SERIES) !== 0,
    countsBlocks: ((version - PLAIN) & COUNTS_BLOCKS) !== 0,
    maxMemoryBytes: input.u53(),
    expired: readList(input, 12, () => ({ path: input.text(), from: input.i64() })),
    operation: readOperation(input),
    visible: ((version - PLAIN) & HIDES_SERIES) === 0 ? undefined : readList(input, 4, () => input.text()),
    ...(((version - PLAIN) & STREAMS_DEVICES) !== 0 && { streamsDevices: true }),
    ...(((version - PLAIN) & HAS_PROPERTIES) !== 0 && readProperties(input)),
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

/** Marks the number as a bit set of levels 0 to 30. Requires cluster version 3. */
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
        writeChoice(out, METHODS, rule.method);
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
    case "count":
      return { kind, level: readOptional(input, () => input.u32()) };
    case "last":
    case "listChildren":
    case "countTypes":
      return { kind };
  }
}

function readRule(input: ByteReader): FillRule {
  return {
    type: readOptional(input, () => seriesTypeFrom(input.u8())),
    method: choiceFrom(input, METHODS),
    before: readOptional(input, () => input.i64()),
    after: readOptional(input, () => input.i64()),
  };
}
