import { isWildcard, PathPattern, parentOf } from "@ringtide/common";
import type { SchemaView, Series } from "../api.ts";

/** The series that a pattern names by their alias. Only a last node without wildcards can be an alias. */
export function* matchAliases(
  schema: Pick<SchemaView, "findByAlias" | "matchDevices">,
  { nodes, isExact, ignoresQuotes }: PathPattern,
): Generator<Series> {
  const alias = nodes.at(-1) ?? "";
  if (nodes.length < 2 || isWildcard(alias)) return;
  const above = parentOf(nodes);
  for (const device of isExact ? [above] : schema.matchDevices(new PathPattern(`${above}!`, ignoresQuotes))) {
    const series = schema.findByAlias(device, alias);
    if (series !== undefined) yield series;
  }
}
