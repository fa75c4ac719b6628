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
