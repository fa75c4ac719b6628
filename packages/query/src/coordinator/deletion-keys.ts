import type { Clock } from "@ringtide/common";
import { DEVICE_TAG, type DeletionStatement, type Expression, PATH_TAG, seriesIn } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import { QueryPacer } from "../budget.ts";
import { textColumn } from "../columns.ts";
import { compilePacedPredicate } from "../operators/filter.ts";
import { tagPredicateOf } from "../plan/select.ts";

/**
 * Returns the tag keys that some series must have, because a misspelling would make the deletion remove more:
 * `TAGS(hots) != 'a'` is true for every series, whereas `TAGS(hots) = 'a'` is harmless.
 */
export async function requiredTagKeys(deletion: DeletionStatement, clock: Clock): Promise<ReadonlySet<string>> {
  const keys = new Set<string>();
  const pacer = new QueryPacer(clock, new AbortController().signal);
  const visit = async (condition: Expression, isNegated: boolean): Promise<void> => {
    if (condition.kind === "call" && ["and", "or", "not"].includes(condition.function)) {
      for (const input of condition.inputs) await visit(input, isNegated !== (condition.function === "not"));
      return;
    }
    if ((await matchesUntagged(condition, pacer)) !== isNegated) for (const key of tagKeysIn(condition)) keys.add(key);
  };
  if (deletion.kind !== "deleteStorageGroup" && deletion.tagCondition !== undefined && !deletion.allowsUnknownKeys)
    await visit(deletion.tagCondition, false);
  return keys;
}

/** A missing tag is compared as an empty text. The second column stands for the path, which is never empty. */
async function matchesUntagged(condition: Expression, pacer: QueryPacer): Promise<boolean> {
  const columnsOf = (name: string) => [{ index: isPathKey(name) ? 1 : 0, type: DataType.TEXT, name }];
  const test = compilePacedPredicate(tagPredicateOf(condition), columnsOf, pacer);
  const mask = await test({ rows: 1, times: undefined, columns: [textColumn([""]), textColumn(["root"])] });
  return mask[0] === 1;
}

function isPathKey(key: string): boolean {
  return key === PATH_TAG || key === DEVICE_TAG;
}

/** Omits the keys that stand for paths, which every series has. */
export function tagKeysIn(condition: Expression | undefined): readonly string[] {
  return seriesIn(condition)
    .map(({ text }) => text)
    .filter((key) => !isPathKey(key));
}
