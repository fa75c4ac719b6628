import { type Input, malformed } from "../encodings/input.ts";
import { iotdbNodesOf, ownNode } from "../folder/names.ts";

/** IoTDB's codes for the `mlog.bin` record types that this package uses. */
export const Kind = {
  CREATE_GROUP: 3,
  CREATE: 4,
  DELETE_GROUPS: 19,
  DELETE_SERIES: 21,
  TAGS_AT: 28,
  ALIAS: 29,
  CREATE_TEMPLATE: 37,
  SET_TEMPLATE: 38,
  USE_TEMPLATE: 39,
  CREATE_ALIGNED: 41,
} as const;

/** The properties of a series in IoTDB's schema. */
export interface Noted {
  readonly alias: string | undefined;
  /** The offset of its tags and attributes in the tag file. */
  readonly tagsAt: number | undefined;
}

/** The series that have an alias, tags or attributes, by Ringtide path. */
export class NotedSeries extends Map<string, Noted> {
  note(path: string, noted: Noted): void {
    if (noted.alias === undefined && noted.tagsAt === undefined) this.delete(path);
    else this.set(path, noted);
  }
}

export function ownPathOf(path: string): string {
  return iotdbNodesOf(path).map(ownNode).join(".");
}

/** In schema files, a string's length prefix has 32 bits. */
export function textOrNone(input: Input): string | undefined {
  return input.textOrNull(input.int32()) ?? undefined;
}

export function nameIn(input: Input): string {
  const name = textOrNone(input);
  if (name === undefined) throw malformed("a name is missing");
  return name;
}

export function offsetIn(input: Input): number | undefined {
  const offset = BigInt.asIntN(64, input.big(64));
  return offset < 0n ? undefined : Number(offset);
}

export function pairsIn(input: Input): ReadonlyMap<string, string> {
  const count = input.int32();
  if (count < -1) throw malformed("tags that span several blocks are not supported");
  return new Map(input.list(count, () => [nameIn(input), textOrNone(input) ?? ""] as const));
}
