import { knows } from "@ringtide/common";
import type { TypeChange } from "@ringtide/tsfile";
import { featureOf } from "./base/widening.ts";
import type { ClusterFront } from "./front.ts";

/** Widens the targets of a copy, given by path. Returns the paths that were refused, or that need a newer cluster version. */
export async function widenTargets(
  { metaState, data }: Pick<ClusterFront, "metaState" | "data">,
  changes: ReadonlyMap<string, TypeChange>,
  { onlyInferred }: { readonly onlyInferred: boolean },
): Promise<ReadonlySet<string>> {
  const refused = new Set<string>();
  for (const [change, paths] of Map.groupBy(changes.keys(), (path) => changes.get(path) as TypeChange)) {
    if (!knows(metaState, featureOf(change))) {
      for (const path of paths) refused.add(path);
      continue;
    }
    const { refusals } = await data.widen({ paths, onlyInferred, change });
    for (const { path } of refusals) refused.add(path);
  }
  return refused;
}
