import { listed } from "@ringtide/common";
import type { Remark } from "@ringtide/proto";
import type { Evidence } from "./facts.ts";

const NAMED_NODES = 10;

/** Notes the nodes that lack a location while others have one, because the report on sites cannot account for them. */
export function siteRemarks({ nodes }: Evidence): readonly Remark[] {
  const present = nodes.filter(({ isLost }) => isLost !== true);
  const missing = present.filter(({ location }) => location === undefined).map(({ id }) => `node ${id}`);
  if (missing.length === 0 || missing.length === present.length) return [];
  return [
    {
      remark: "location-missing",
      text: `location is set on some nodes, but not on ${listed(missing, NAMED_NODES)}`,
      advice:
        "set location on every node, and restart those that lack it. Until then, each of their hosts counts as a site of its own",
    },
  ];
}
