import { type ByteReader, type ByteWriter, RingtideError, splitSeries } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import type { Alteration, DeviceAlteration, SeriesDefinition } from "../api.ts";
import { hasExtras, readExtras, readPairs, writeExtras, writePairs } from "../store/extras.ts";
import { checkLogicalType } from "./logical-types.ts";
import { checkAlias, checkSize } from "./properties.ts";

/** False for a definition that every release can decode. */
export function isExtended(definition: SeriesDefinition): boolean {
  return definition.isAligned === true || hasExtras(definition);
}

/** With `extended`, the basic fields are followed by a u8 (1 = aligned device) and the extras. */
export function writeDefinition(writer: ByteWriter, definition: SeriesDefinition, extended: boolean): void {
  const { path, type, encoding, compression, isAligned } = definition;
  writer.text(path).u8(type).text(encoding).text(compression);
  if (extended) writeExtras(writer.u8(isAligned === true ? 1 : 0), definition);
}

const TYPES: ReadonlySet<number> = new Set(Object.values(DataType));

export function readDefinition(reader: ByteReader, extended: boolean): SeriesDefinition {
  const path = reader.text();
  const type = reader.u8();
  if (!TYPES.has(type)) reader.fail(`unknown data type ${type}`);
  const plain = { path, type: type as DataType, encoding: reader.text(), compression: reader.text() };
  return extended ? { ...plain, ...(reader.u8() === 1 && { isAligned: true }), ...readExtras(reader) } : plain;
}

/** Throws for a definition that must not enter the log. */
export function checkDefinition(definition: SeriesDefinition): void {
  const { path, alias, template } = definition;
  const { device } = splitSeries(path);
  if (alias !== undefined) checkAlias(device, alias);
  if (template === "") throw new RingtideError("FRAME_MALFORMED", `${path} has an empty template name`);
  checkLogicalType(path, definition);
  checkSize(path, definition);
}

/** An alteration's position in this list is its stored code. */
const ALTERATIONS: readonly Alteration["kind"][] = [
  "rename",
  "set",
  "drop",
  "addTags",
  "addAttributes",
  "upsert",
  "device",
  "birthUnits",
];
const DEVICE_MODES: readonly DeviceAlteration["mode"][] = ["replace", "addMissing", "deviceOnly"];

export function writeAlteration(writer: ByteWriter, alteration: Alteration): void {
  writer.u8(ALTERATIONS.indexOf(alteration.kind));
  switch (alteration.kind) {
    case "rename":
      writer.text(alteration.from).text(alteration.to);
      break;
    case "drop":
      writer.u32(alteration.keys.length);
      for (const key of alteration.keys) writer.text(key);
      break;
    case "device":
      writePairs(writer.u8(DEVICE_MODES.indexOf(alteration.mode)), alteration.pairs);
      writer.u32(alteration.dropped.length);
      for (const key of alteration.dropped) writer.text(key);
      break;
    case "upsert":
      writeExtras(writer, alteration);
      break;
    case "set":
    case "addTags":
    case "addAttributes":
    case "birthUnits":
      writePairs(writer, alteration.pairs);
      break;
  }
}

export function readAlteration(reader: ByteReader): Alteration {
  const kind = ALTERATIONS[reader.u8()] ?? reader.fail("unknown series alteration");
  switch (kind) {
    case "rename":
      return { kind, from: reader.text(), to: reader.text() };
    case "drop":
      return { kind, keys: Array.from({ length: reader.count(4) }, () => reader.text()) };
    case "device": {
      const mode = DEVICE_MODES[reader.u8()] ?? reader.fail("unknown mode of a device alteration");
      const pairs = readPairs(reader);
      return { kind, mode, pairs, dropped: Array.from({ length: reader.count(4) }, () => reader.text()) };
    }
    case "upsert": {
      const { alias, tags, attributes } = readExtras(reader);
      return { kind, alias, tags, attributes };
    }
    case "set":
    case "addTags":
    case "addAttributes":
    case "birthUnits":
      return { kind, pairs: readPairs(reader) };
  }
}
