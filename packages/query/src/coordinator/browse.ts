import { type BrokenRule, PathPattern, RingtideError } from "@ringtide/common";
import type { Search } from "@ringtide/sql";
import type { Operation } from "../model.ts";
import { plainNote } from "../note.ts";
import { predicateOf, splitByTime } from "../plan/range.ts";
import { devicesBelow } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import { Catalog } from "./catalog.ts";
import { noteNothing } from "./missing-paths.ts";
import { type FragmentRequest, type GroupReply, plainFragment, type QueryRun } from "./reply.ts";

/** The path and filter of a SHOW or COUNT statement. */
export interface Browsed {
  readonly path: { readonly text: string } | undefined;
  readonly where?: Search;
}

/** Starts the operation in all groups that may have series at or below the path. */
export async function browse(run: QueryRun, { path, where }: Browsed, operation: Operation): Promise<GroupReply[]> {
  const { text } = new PathPattern(path?.text ?? "root");
  const fragment = {
    ...plainFragment(run, { patterns: [text], range: ALL_TIMES }, operation),
    ...conditionOf(run, where),
  };
  const replies = run.openAll([...new Set(run.cluster.groupsOf(devicesBelow(text)))], fragment);
  if (where === undefined) await noteNothing(run, text, replies);
  else if (where.kind === "tag") await checkKey(run, text, where.key, replies);
  return replies;
}

function conditionOf({ options }: QueryRun, where: Search | undefined): Partial<FragmentRequest> {
  if (where === undefined) return {};
  if (where.kind !== "time") return { search: where };
  const { range, rest } = splitByTime(predicateOf(where.condition, { now: options.now, expand: () => [] }));
  return { range, predicate: rest, needsPoint: true };
}

/** Checks whether an empty search result is due to a misspelled tag key. Only visible series count. */
async function checkKey(run: QueryRun, path: string, key: string, replies: readonly GroupReply[]): Promise<void> {
  const { hasNotes, requiresTagKey } = run.rules;
  if ((!hasNotes && !requiresTagKey) || (await hasRows(replies))) return;
  const anyValue: FragmentRequest = {
    ...plainFragment(run, { patterns: ["root"], range: ALL_TIMES }, { kind: "listSeries", limit: 1 }),
    search: { kind: "tag", key, value: "", isPart: true },
  };
  const groups = new Set(run.cluster.groupsOf([new PathPattern("root.**")]));
  if (await hasRows(run.openAll([...groups], anyValue))) return;
  const message = `no series has a tag ${key}`;
  if (requiresTagKey)
    throw new RingtideError("PROPERTY_INVALID", message, { details: { rule: "unknownTag", key } satisfies BrokenRule });
  const isInPaths = (await new Catalog(run).tagKeys(path)).has(key);
  run.notes.push(
    plainNote(
      isInPaths
        ? `${key} is a tag in paths, and this search finds only stored tags: use SELECT or SHOW TAG VALUES`
        : message,
    ),
  );
}

/** Only peeks, so the rows remain available to the caller. */
export async function hasRows(replies: readonly GroupReply[]): Promise<boolean> {
  return (await Promise.all(replies.map((reply) => reply.peekRows()))).some((rows) => rows !== undefined);
}
