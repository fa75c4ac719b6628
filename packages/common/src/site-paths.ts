import { endOfNode, nodesOf } from "./names.ts";
import { tagOfNode } from "./path-tags.ts";

/*
 * The copy of another cluster's tree below a path such as `root.site:s07`. That name is a tag of all series below it,
 * and the next names are the site's databases and measurements. These paths are stored, so the rule must never change.
 */

const SITE = /^root\.((?:\w+_)?site):([^."]+)/;

/** Matches the paths of all sites. */
export const ANY_SITE = "root.*site:*";

export interface Site {
  /** Such as `root.site:s07`. */
  readonly path: string;
  /** `site`, or a key such as `sync_site` where the site's series have a tag `site` of their own. */
  readonly key: string;
  readonly value: string;
}

/** Returns the site at or below which the path is. */
export function siteOf(path: string): Site | undefined {
  const [sitePath, key = "", value = ""] = SITE.exec(path) ?? [];
  return sitePath === undefined ? undefined : { path: sitePath, key, value };
}

/** Returns the tags in a device's path. A later one hides an earlier one with the same key, except that of a site. */
export function tagsInPath(device: string): Map<string, string> {
  const tags = new Map<string, string>();
  for (const node of nodesOf(device)) {
    const tag = tagOfNode(node);
    if (tag !== undefined) tags.set(tag[0], tag[1]);
  }
  const site = siteOf(device);
  return site === undefined ? tags : tags.set(site.key, site.value);
}

/** True for the path of a site itself. */
export function isSitePath(path: string): boolean {
  return siteOf(path)?.path === path;
}

/** Returns the position of the node that names the database of a path. A site's own node counts if it is the last. */
export function startOfDatabase(path: string): number {
  const siteLength = SITE.exec(path)?.[0].length ?? path.length;
  return siteLength < path.length ? siteLength + 1 : "root.".length;
}

/** Returns the path up to its database: `root.a` for `root.a.b`, and `root.site:s07.a` for `root.site:s07.a.b`. */
export function databaseAround(path: string): string {
  return path.slice(0, endOfNode(path, startOfDatabase(path)));
}

/** Returns the path that a site's series has at the site. Other paths stay as they are. */
export function withoutSite(path: string): string {
  const start = startOfDatabase(path);
  return start === "root.".length ? path : `root.${path.slice(start)}`;
}

/** Returns the path that a series below a target path has in its source cluster. */
export function pathAtSource(path: string, targetPath: string): string {
  return `root${path.slice(targetPath.length)}`;
}
