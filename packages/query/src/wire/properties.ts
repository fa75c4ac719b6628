import { type ByteReader, ByteWriter } from "@ringtide/common";
import type { SchemaSearch } from "@ringtide/sql";
import { seriesTypeNamed, typeName } from "@ringtide/tsfile";
import type { AskedProperties } from "../asked-properties.ts";
import type { Fragment, PathTags } from "../model.ts";
import { choiceFrom, readList, readOptional, writeChoice, writeList, writeOptional } from "./lists.ts";
import { readPredicate, writePredicate } from "./predicate.ts";
import { readResumed, writeResumed } from "./resumed.ts";

/** `terms` requires cluster version 4. */
const KINDS = ["tag", "path", "type", "template", "terms"] as const satisfies readonly SchemaSearch["kind"][];

const NEEDS_POINT = 1;
/** `PathTags` follows the other properties. Requires cluster version 4. */
const HAS_PATH_TAGS = 2;
/** `Resumed` follows all other properties. Requires cluster version 4. */
const IS_RESUMED = 4;

/** The flags of `PathTags`. */
const FILTERS_DEVICES = 1;
const HAS_TYPES = 2;
/** Requires cluster version 5. */
const HAS_SKIPPED = 4;

type Properties = AskedProperties & Pick<Fragment, "pathTags" | "resumed">;

export function writeProperties(out: ByteWriter, { search, needsPoint, tagKeys, pathTags, resumed }: Properties): void {
  writeOptional(out, search, (one) => writeSearch(out, one));
  const added = (pathTags === undefined ? 0 : HAS_PATH_TAGS) + (resumed === undefined ? 0 : IS_RESUMED);
  out.u8((needsPoint === true ? NEEDS_POINT : 0) + added);
  writeList(out, tagKeys ?? [], (key) => out.text(key));
  if (pathTags !== undefined) writePathTags(out, pathTags);
  if (resumed !== undefined) writeResumed(out, resumed);
}

function writePathTags(out: ByteWriter, pathTags: PathTags): void {
  writeOptional(out, pathTags.condition, (condition) => writePredicate(out, condition));
  writeList(out, pathTags.fullPatterns, (text) => out.text(text));
  const { filtersDevices, wildcardTypes, skipped } = pathTags;
  const lists = (wildcardTypes === undefined ? 0 : HAS_TYPES) + (skipped === undefined ? 0 : HAS_SKIPPED);
  out.u8((filtersDevices ? FILTERS_DEVICES : 0) + lists);
  writeTypes(out, pathTags);
}

function writeTypes(out: ByteWriter, { wildcardTypes, skipped }: PathTags): void {
  if (wildcardTypes !== undefined) writeList(out, wildcardTypes, (type) => out.text(typeName(type)));
  if (skipped !== undefined) writeList(out, [...skipped], (key) => out.text(key));
}

export function readProperties(input: ByteReader): Properties {
  const search = readOptional(input, () => readSearch(input));
  const flags = input.u8();
  const tagKeys = readList(input, 4, () => input.text());
  return {
    hasProperties: true,
    ...(search && { search }),
    ...((flags & NEEDS_POINT) !== 0 && { needsPoint: true }),
    ...(tagKeys.length > 0 && { tagKeys }),
    ...((flags & HAS_PATH_TAGS) !== 0 && { pathTags: readPathTags(input) }),
    ...((flags & IS_RESUMED) !== 0 && { resumed: readResumed(input) }),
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
  };
}

/** Identifies the series that a fragment's tags choose, for the key of a cache. */
export function choiceKey({ pathTags }: Pick<Fragment, "pathTags">): string | undefined {
  if (pathTags === undefined) return undefined;
  const out = new ByteWriter();
  writeOptional(out, pathTags.condition, (condition) => writePredicate(out, condition));
  writeTypes(out, pathTags);
  return out.view().join();
}

function writeSearch(out: ByteWriter, search: SchemaSearch): void {
  writeChoice(out, KINDS, search.kind);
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
  const kind = choiceFrom(input, KINDS);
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
