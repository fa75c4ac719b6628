import { PathPattern } from "@ringtide/common";
import type { Expression } from "@ringtide/sql";
import { choiceByTags, devicesBelow } from "../plan/select.ts";
import { ALL_TIMES } from "../ranges.ts";
import { type GroupReply, plainFragment, type QueryRun } from "./reply.ts";

interface AskedTags {
  /** The key whose values are listed. Without it, the keys are listed. */
  readonly key?: string | undefined;
  readonly tagCondition?: Expression | undefined;
  readonly limit: number | undefined;
}

/** Asks the groups for the tags of the series at or below a path. Each sends a sorted list without duplicates. */
export function openTagLists(run: QueryRun, text: string, { key, tagCondition, limit }: AskedTags): GroupReply[] {
  const { path } = new PathPattern(text);
  const patterns = path.endsWith(".**") ? [path] : [path, `${path}.**`];
  const fragment = plainFragment(run, { patterns, range: ALL_TIMES }, { kind: "listTags", key, limit });
  const groups = new Set(run.cluster.groupsOf(devicesBelow(path)));
  return run.openAll([...groups], {
    ...fragment,
    pathTags: choiceByTags(tagCondition),
  });
}

/** The most keys that each group lists for a note. */
export const MAX_NOTED_KEYS = 1000;
