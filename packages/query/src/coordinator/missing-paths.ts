/* Explains why a path matches nothing, for SHOW, EXPLAIN DELETE and the notes of a SELECT. */

import { editDistance, PathPattern, splitPath } from "@ringtide/common";
import type { Source } from "../model.ts";
import type { Note } from "../note.ts";
import { groupsOf } from "../plan/select.ts";
import { isExact, noSeriesError } from "../series.ts";
import { Catalog } from "./catalog.ts";
import type { GroupReply, QueryRun } from "./reply.ts";
import { MAX_NOTED_KEYS } from "./tag-lists.ts";

/** How many series each group lists as candidates for a name that was not found. */
const SERIES_A_GROUP = 512;
/** The maximum number of path nodes to examine. */
const MAX_NODES = 16;

/** Shortens the long paths in a note, so that its reason is still there when the note is truncated. */
export function withShortPaths(note: string): string {
  return note.replace(/\S{164,}/g, (path) => `${path.slice(0, 120)}...${path.slice(-40)}`.toWellFormed());
}

/** Returns the patterns of those names that have no series. */
export async function withoutSeries(
  run: QueryRun,
  names: readonly (readonly string[])[],
): Promise<readonly (readonly string[])[]> {
  const missing: (readonly string[])[] = [];
  for (const patterns of names) {
    const found = await run.followUp((own) =>
      new Catalog(own).someSeries(patterns, 1, groupsOf(own.cluster, patterns)),
    );
    if (found.length === 0) missing.push(patterns);
  }
  return missing;
}

/** Like `checkFound`, for the names that replicas do not report. */
export async function checkTestedNames(run: QueryRun, source: Source): Promise<void> {
  if (source.keepsMissing === true || source.pathTags?.condition !== undefined) return;
  const [missing] = await withoutSeries(run, source.unreportedNames?.filter((paths) => paths.every(isExact)) ?? []);
  if (missing !== undefined) throw noSeriesError(missing);
}

/** Adds a note if SHOW TAG finds nothing because of its path or one of its keys. */
export async function noteUnknownKey(run: QueryRun, path: string, keys: readonly string[]): Promise<void> {
  const hint = hintOnKeys(await new Catalog(run).tagKeys(path), keys);
  if (hint !== undefined) addNote(run, noMatch(`no series found below ${path}: ${hint}`));
}

/** Names the first of the keys that is not among the path's `known` keys, and suggests a correction. */
export function hintOnKeys(known: ReadonlySet<string>, keys: readonly string[]): string | undefined {
  if (known.size === 0) return "the path has no series with tags";
  const unknown = known.size < MAX_NOTED_KEYS ? keys.find((key) => !known.has(key)) : undefined;
  const meant = closestName(unknown, known);
  if (unknown === undefined) return undefined;
  return `none has a tag ${unknown || "''"}${meant === undefined ? "" : `, did you mean ${meant}?`}`;
}

export function noMatch(text: string, path?: string): Note {
  return { kind: "noMatch", level: "note", text, ...(path !== undefined && { path }) };
}

export function addNote(run: QueryRun, note: Note | undefined): void {
  if (note !== undefined && run.notes.every(({ text }) => text !== note.text)) run.notes.push(note);
}

/** Adds a note if no group has a result for a SHOW or COUNT path. It only peeks, so no rows are consumed. */
export async function noteNothing(run: QueryRun, path: string, replies: readonly GroupReply[]): Promise<void> {
  if (!run.rules.hasNotes) return;
  const first = await Promise.all(replies.map((reply) => reply.peekRows()));
  if (first.every((rows) => rows === undefined)) addNote(run, await noteOn(run, new PathPattern(path)));
}

/** Returns a note that names the first missing node and suggests a correction, or undefined if the path exists. */
export async function noteOn(run: QueryRun, pattern: PathPattern): Promise<Note | undefined> {
  const { nodes, exactPrefix } = pattern;
  const exact = exactPrefix.slice(0, MAX_NODES);
  // All databases matter only if the first name is wrong.
  const near = run.cluster.storageGroups(exact.slice(0, 2).join(".") || "root");
  const groups = near.length > 0 ? near : run.cluster.storageGroups();
  const around = [...(await seriesAround(run, exact)), ...groups.map(splitPath)];
  const depth = Math.max(1, ...around.map((path) => agreeing(nodes, path)));
  const isBelow = depth < exact.length;
  if (depth === nodes.length && pattern.isExact) return undefined;
  const name = isBelow ? exact.slice(0, depth + 1).join(".") : pattern.text;
  const there = new Set(around.flatMap((path) => (agreeing(nodes, path) === depth ? (path[depth] ?? []) : [])));
  const meant = closestName(nodes[depth], there);
  const better = meant === undefined ? undefined : nodes.with(depth, meant).slice(0, isBelow ? depth + 1 : undefined);
  const hint = better === undefined ? "" : `, did you mean ${better.join(".")}?`;
  const text = `no series ${isBelow ? "below" : "match"} ${name}${hint}`;
  return noMatch(text, isBelow ? undefined : name);
}

/** Returns series near the path, split into nodes: from each group, some below the longest prefix that it has. */
function seriesAround(run: QueryRun, exact: readonly string[]): Promise<string[][]> {
  const above = exact.map((_, at) => exact.slice(0, exact.length - at).join("."));
  return new Catalog(run).someSeries(above.length === 0 ? ["root"] : above, SERIES_A_GROUP);
}

/** Counts the leading nodes in which the path matches the pattern. `**` ends the comparison. */
function agreeing(pattern: readonly string[], path: readonly string[]): number {
  const end = pattern.findIndex(
    (node, at) => node === "**" || (node !== "*" && node !== path[at]) || at >= path.length,
  );
  return end < 0 ? pattern.length : end;
}

/** Returns the name that was probably meant. Up to a third of the characters may differ. */
export function closestName(written: string | undefined, names: ReadonlySet<string>): string | undefined {
  if (written === undefined || written === "*" || written === "**") return undefined;
  let best: string | undefined;
  let bestDistance = Math.max(1, Math.floor(written.length / 3)) + 1;
  for (const name of names) {
    // Break ties in favor of a name that starts with what was written.
    const distance = editDistance(written, name) - (name.startsWith(written) ? 0.5 : 0);
    if (distance < bestDistance) [best, bestDistance] = [name, distance];
  }
  return best;
}
