import { tagNode } from "@ringtide/common";
import { Refusal, shown } from "../options.ts";

export type Tag = readonly [key: string, value: string];

/** Appends tags to a device's path as line protocol does: sorted by key, and without the empty ones. */
export function withTags(device: string, tags: readonly Tag[]): string | Refusal {
  const sorted = tags.filter(([, value]) => value !== "").sort(([a], [b]) => (a < b ? -1 : 1));
  const nodes = [device];
  for (const [i, [key, value]] of sorted.entries()) {
    if (key === "" || key === "time") return new Refusal(`a tag cannot be called ${shown(key)}`);
    if (key !== sorted[i - 1]?.[0]) nodes.push(tagNode(key, value));
    else if (value !== sorted[i - 1]?.[1]) return new Refusal(`the tag ${shown(key)} has two values`);
  }
  return nodes.join(".");
}
