import type { ByteReader, ByteWriter } from "@ringtide/common";
import type { SchemaSearch } from "@ringtide/sql";
import { seriesTypeNamed, typeName } from "@ringtide/tsfile";
import type { AskedProperties } from "../asked-properties.ts";
import { choiceFrom, readList, readOptional, writeChoice, writeList, writeOptional } from "./lists.ts";

const KINDS = ["tag", "path", "type", "template"] as const satisfies readonly SchemaSearch["kind"][];

export function writeProperties(out: ByteWriter, { search, needsPoint, tagKeys }: AskedProperties): void {
  writeOptional(out, search, (one) => writeSearch(out, one));
  out.u8(needsPoint === true ? 1 : 0);
  writeList(out, tagKeys ?? [], (key) => out.text(key));
}

export function readProperties(input: ByteReader): AskedProperties {
  const search = readOptional(input, () => readSearch(input));
  const needsPoint = input.u8() === 1;
  const tagKeys = readList(input, 4, () => input.text());
  return {
    hasProperties: true,
    ...(search && { search }),
    ...(needsPoint && { needsPoint }),
    ...(tagKeys.length > 0 && { tagKeys }),
  };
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
  }
}
