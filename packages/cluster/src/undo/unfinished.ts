/*
 * A point is only in the trash of the first deletion that removed it. If that deletion is undone while a later one still
 * covers the point, the undo of the later one has to fetch it from there.
 */

import { ttlTopOf } from "@ringtide/common";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { type DeletionRecord, overlapTest, prefixesOfTarget } from "../base/deletion-record.ts";

export function isUnfinished(record: DeletionRecord): boolean {
  return record.isUnfinished === true && record.isUndone !== true;
}

/** Returns a test that passes every deletion that can cover, or be covered by, one of these. It may pass others too. */
export function interferenceTest(records: readonly DeletionRecord[]): (other: DeletionRecord) => boolean {
  const targets = records.map(({ target }) => target);
  const hasPoints = overlapTest(targets.flatMap(prefixesOfTarget));
  const hasTtl = overlapTest(
    targets.flatMap((target) => (target.kind === "ttl" || target.kind === "database" ? ttlTopOf(target.path) : [])),
  );
  let first = MAX_TIME;
  let last = MIN_TIME;
  for (const target of targets) {
    const from = target.kind === "points" ? BigInt(target.from) : MIN_TIME;
    const to = target.kind === "points" ? BigInt(target.to) : MAX_TIME;
    if (from < first) first = from;
    if (to > last) last = to;
  }
  return ({ target }) => {
    if (target.kind === "points" && (BigInt(target.from) > last || BigInt(target.to) < first)) return false;
    if ((target.kind === "ttl" || target.kind === "database") && hasTtl(ttlTopOf(target.path))) return true;
    return prefixesOfTarget(target).some(hasPoints);
  };
}

/** Returns the other unfinished deletions that overlap these, directly or through each other. */
export function unfinishedNear(
  records: readonly DeletionRecord[],
  list: readonly DeletionRecord[],
): readonly DeletionRecord[] {
  const named = new Set(records.map(({ number }) => number));
  const others = new Set(list.filter((record) => isUnfinished(record) && !named.has(record.number)));
  const found: DeletionRecord[] = [];
  for (let added = records; added.length > 0 && others.size > 0; ) {
    added = Array.from(others).filter(interferenceTest(added));
    for (const record of added) {
      others.delete(record);
      found.push(record);
    }
  }
  return found;
}
