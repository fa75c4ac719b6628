import { seedText } from "./addresses.ts";
import { type Config, fieldName, KEYS } from "./schema.ts";

/**
 * Returns the keys that must match on all nodes, with their values as strings. `moment` says whether a cluster is
 * forming or a node is joining; the seed list matters only for the former. Nodes of different releases compare these
 * names and strings, so they must not change.
 */
export function agreementKeys(config: Config, moment: "form" | "join" = "form"): Record<string, string> {
  const agreed: Record<string, string> = {};
  for (const [name, key] of KEYS) {
    if (key.agree === "always" || (key.agree === "form" && moment === "form")) agreed[name] = valueText(name, config);
  }
  return agreed;
}

function valueText(name: string, config: Config): string {
  if (name === "seed_nodes") return config.seedNodes.map(seedText).join(",");
  return String((config as Readonly<Record<string, unknown>>)[fieldName(name)]);
}

/** A key on which two nodes differ. A value is undefined if that node does not have the key. */
export interface Disagreement {
  readonly key: string;
  readonly mine: string | undefined;
  readonly theirs: string | undefined;
}

/** The first key whose values differ, in the order of `mine` and then of `theirs`. */
export function firstDisagreement(
  mine: Readonly<Record<string, string>>,
  theirs: Readonly<Record<string, string>>,
): Disagreement | undefined {
  for (const key of [...Object.keys(mine), ...Object.keys(theirs)]) {
    if (mine[key] !== theirs[key]) return { key, mine: mine[key], theirs: theirs[key] };
  }
  return undefined;
}
