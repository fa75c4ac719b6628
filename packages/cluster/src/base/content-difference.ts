import type { NodeId } from "@ringtide/common";
import type { Content } from "@ringtide/engine";

/** The content digests of a group's replicas at one log position. Undefined for a replica that reported none. */
export type Contents = ReadonlyMap<NodeId, Content | undefined>;

/** How a replica's content compares with the majority's at the same log position. */
export interface ContentStanding {
  readonly is: "agrees" | "differs" | "unknown";
  /** The parts that differ from the majority or, if there is no majority, from any other replica. */
  readonly in: readonly (keyof Content)[];
  /** The nodes in the majority. Empty if there is none. */
  readonly from: readonly NodeId[];
}

const KINDS: readonly (keyof Content)[] = ["files", "schema", "deletions", "records"];

/** Compares one replica with the rest. A majority is counted over all replicas, even those that reported nothing. */
export function contentStanding(node: NodeId, contents: Contents): ContentStanding {
  const own = contents.get(node);
  const known = Array.from(contents).flatMap(([id, content]) => (content === undefined ? [] : [{ id, content }]));
  const parties = Array.from(Map.groupBy(known, ({ content }) => KINDS.map((kind) => content[kind]).join()).values());
  const majority = parties.find(({ length }) => length > contents.size / 2) ?? [];
  const from = majority.map(({ id }) => id);
  if (own === undefined) return { is: "unknown", in: [], from };
  if (from.includes(node)) return { is: "agrees", in: [], from };
  const others = majority.length > 0 ? majority : known;
  const kinds = KINDS.filter((kind) => others.some(({ content }) => content[kind] !== own[kind]));
  return { is: kinds.length > 0 ? "differs" : "unknown", in: kinds, from };
}
