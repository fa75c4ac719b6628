/*
 * Keeps what is known of edge nodes as attributes of series without points. Those are replicated and backed up, never
 * expire, and release 0.6.0 can apply them. The names and the JSON of the records are stored, so they must not change.
 *
 * Each birth is a record of its own. One more has the state of all sources, so that a node that has not seen a birth can
 * record a death without overwriting aliases.
 */
import { murmur3, nameOfPlainNode, plainNode, splitSeries } from "@ringtide/common";
import type { SeriesDefinition } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import * as v from "valibot";
import { Definitions } from "./births.ts";
import type { EdgeNode } from "./edge-node.ts";
import type { Birth } from "./source.ts";
import { OWN } from "./topic.ts";

/** The attributes of a series may have 64 KiB, and a character has up to three bytes. Longer records take several series. */
const PART_LENGTH = 20_000;
const STATE = "state";
const NODE_BIRTH = "NBIRTH";
const DEVICE_BIRTH = "DBIRTH/";

const ALIAS = v.union([v.number(), v.string(), v.null()]);
const DEFINITIONS = v.object({
  sinceMs: v.number(),
  list: v.array(
    v.union([v.strictTuple([v.string(), v.number(), ALIAS]), v.tuple([v.string(), v.number(), ALIAS, v.string()])]),
  ),
});
const BIRTH = v.object({
  bornMs: v.number(),
  bdSeq: v.optional(v.number()),
  current: DEFINITIONS,
  previous: v.optional(DEFINITIONS),
});
const STATES = v.array(
  v.object({
    id: v.string(),
    isAvailable: v.optional(v.boolean()),
    markedMs: v.number(),
    death: v.optional(v.object({ bornMs: v.number(), diedMs: v.number(), heardMs: v.number() })),
    end: v.optional(v.object({ bornMs: v.number(), afterMs: v.number() })),
    flagged: v.array(v.string()),
    withoutUnit: v.array(v.string()),
  }),
);

/** The attributes of series, by path. */
type Attributes = ReadonlyMap<string, Readonly<Record<string, string>>>;

/** The changed records of an edge node. Its series are in one device, so they are written atomically. */
export interface Changes {
  readonly series: readonly SeriesDefinition[];
  readonly checksums: ReadonlyMap<string, number>;
}

export function changesOf(edge: EdgeNode): Changes {
  const texts = new Map<string, string>();
  for (const id of edge.changedBirths) texts.set(birthName(id), birthText(edge.sourceOf(id).birth as Birth));
  if (edge.hasChangedState) texts.set(STATE, stateText(edge));
  const series = Array.from(texts).flatMap(([name, text]) => {
    const parts = partsOf(text);
    return parts.map((json, part) => ({
      path: `${edge.recordPath}.${plainNode(partName(name, part))}`,
      type: DataType.BOOLEAN,
      encoding: "",
      compression: "",
      attributes: new Map(Object.entries(part === 0 ? { json, parts: String(parts.length) } : { json })),
    }));
  });
  return { series, checksums: new Map(Array.from(texts, ([name, text]) => [name, murmur3(text, 0)])) };
}

/** Takes over the records that another node has written. Returns the names of those that are damaged. */
export function adopt(edge: EdgeNode, stored: Attributes): readonly string[] {
  const byName = new Map(
    Array.from(stored, ([path, pairs]) => [nameOfPlainNode(splitSeries(path).measurement), pairs]),
  );
  const damaged: string[] = [];
  for (const [name, { parts }] of byName) {
    if (parts === undefined) continue;
    const length = Math.min(Number(parts), byName.size);
    const text = Array.from({ length }, (_, part) => byName.get(partName(name, part))?.["json"]).join("");
    const checksum = murmur3(text, 0);
    if (edge.storedChecksums.get(name) === checksum) continue;
    edge.storedChecksums.set(name, checksum);
    try {
      if (name === STATE) adoptState(edge, JSON.parse(text));
      else adoptBirth(edge, name === NODE_BIRTH ? OWN : name.slice(DEVICE_BIRTH.length), JSON.parse(text));
    } catch (error) {
      if (!(error instanceof SyntaxError || v.isValiError(error))) throw error;
      damaged.push(name);
    }
  }
  // Somebody has dropped these series.
  for (const [id, { birth }] of edge.sources)
    if (!byName.has(birthName(id)) && edge.storedChecksums.delete(birthName(id)) && birth !== undefined) {
      edge.sources.delete(id);
      edge.changedBirths.delete(id);
    }
  if (!byName.has(STATE) && edge.storedChecksums.delete(STATE))
    for (const [id, { birth }] of edge.sources) if (birth === undefined) edge.sources.delete(id);
  edge.measure();
  return damaged;
}

function adoptBirth(edge: EdgeNode, id: string, json: unknown): void {
  const { bornMs, bdSeq, current, previous } = v.parse(BIRTH, json);
  const source = edge.sourceOf(id);
  source.birth = {
    bornMs,
    bdSeq,
    current: new Definitions(current.list, current.sinceMs),
    previous: previous && new Definitions(previous.list, previous.sinceMs),
  };
  source.run = undefined;
}

function adoptState(edge: EdgeNode, json: unknown): void {
  for (const { id, isAvailable, markedMs, death, end, flagged, withoutUnit } of v.parse(STATES, json)) {
    const source = edge.sourceOf(id);
    source.isAvailable = isAvailable;
    source.markedMs = markedMs;
    source.death = death;
    source.end = end;
    source.flagged = new Set(flagged);
    source.withoutUnit = new Set(withoutUnit);
  }
}

function birthName(id: string): string {
  return id === OWN ? NODE_BIRTH : DEVICE_BIRTH + id;
}

/** A device id has no slash. */
function partName(name: string, part: number): string {
  return part === 0 ? name : `${name}/${part + 1}`;
}

function birthText({ bornMs, bdSeq, current, previous }: Birth): string {
  const stored = ({ sinceMs, list }: Definitions) => ({ sinceMs, list });
  return JSON.stringify({ bornMs, bdSeq, current: stored(current), previous: previous && stored(previous) });
}

function stateText({ sources }: EdgeNode): string {
  const states = Array.from(sources, ([id, { isAvailable, markedMs, death, end, flagged, withoutUnit }]) => ({
    id,
    isAvailable,
    markedMs,
    death,
    end,
    flagged: Array.from(flagged),
    withoutUnit: Array.from(withoutUnit),
  }));
  return JSON.stringify(states satisfies v.InferInput<typeof STATES>);
}

/** No part ends within a surrogate pair. */
function partsOf(text: string): readonly string[] {
  const parts: string[] = [];
  for (let from = 0; from < text.length; ) {
    const part = text.slice(from, from + PART_LENGTH);
    parts.push(part.isWellFormed() ? part : part.slice(0, -1));
    from += (parts.at(-1) as string).length;
  }
  return parts;
}
