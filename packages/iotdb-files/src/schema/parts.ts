import { type Input, malformed } from "../encodings/input.ts";
import { nodesOf, ownNode } from "../folder/names.ts";

/** The kinds of records in `mlog.bin` that matter here, by IoTDB's numbers. */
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

/** What IoTDB's schema says of a series beside its type. */
export interface Noted {
  readonly alias: string | undefined;
  /** Where its tags and attributes stand in their own file. */
  readonly tagsAt: number | undefined;
}

/** By path, as it is spelled here. Series of which nothing is noted are left out. */
export class NotedSeries extends Map<string, Noted> {
  note(path: string, noted: Noted): void {
    if (noted.alias === undefined && noted.tagsAt === undefined) this.delete(path);
    else this.set(path, noted);
  }
}

export function ownPathOf(path: string): string {
  return nodesOf(path).map(ownNode).join(".");
}

/** In the schema, the length of a text has 32 bits. */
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
  if (count < -1) throw malformed("tags lie in several blocks");
  return new Map(input.list(count, () => [nameIn(input), textOrNone(input) ?? ""] as const));
}
