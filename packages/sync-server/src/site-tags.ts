import { nodesOf, type Site, siteOf, tagOfNode } from "@ringtide/common";
import type { ImportItem } from "@ringtide/engine";
import type { SyncRefused } from "@ringtide/proto";
import type { IncomingRange } from "./incoming-range.ts";

/**
 * The tag of a site hides other tags with its key, so queries would merge the series that only such a tag tells apart.
 * Returns the items without the devices that have one in their path, and reports those. A stored tag is reported as a
 * conflict, because rows do not name it.
 */
export function withoutHiddenTags(
  range: IncomingRange,
  items: readonly ImportItem[],
  notices: { readonly refused: SyncRefused[]; readonly conflicts: SyncRefused[] },
): readonly ImportItem[] {
  const site = siteOf(range.targetPath);
  if (site === undefined) return items;
  return items.filter((item) => {
    const inPath = otherValueIn(item.device, site);
    if (inPath !== undefined) {
      range.rejectedColumns.leaveOutItem(item, reasonFor(inPath, site), notices.refused);
      return false;
    }
    if (item.kind !== "series") return true;
    const stored = item.tags?.get(site.key) ?? site.value;
    if (stored !== site.value) notices.conflicts.push({ path: item.path, reason: reasonFor(stored, site) });
    return true;
  });
}

function otherValueIn(device: string, site: Site): string | undefined {
  if (!device.includes(`${site.key}:`, site.path.length)) return undefined;
  const tags = nodesOf(device).map(tagOfNode);
  return tags.find((tag) => tag?.[0] === site.key && tag[1] !== site.value)?.[1];
}

function reasonFor(value: string, site: Site): string {
  return `${site.path} would hide its tag ${site.key}=${value}: use another key in target_path, as in root.sync_${site.key}:${site.value}, with --from-start`;
}
