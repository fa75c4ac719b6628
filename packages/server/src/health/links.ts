/* Combines what the nodes report about the network between them. */

import type { BrokenLink as ConfirmedLink } from "@ringtide/cluster";
import type { NodeId } from "@ringtide/common";
import type { Statuses } from "../readiness.ts";

/** One direction of a link: `to` receives no messages from `from`, although both nodes are running. The port may be unknown. */
type BrokenLink = Omit<ConfirmedLink, "port"> & Partial<ConfirmedLink>;

/**
 * Returns the broken links, grouped by the pair of nodes. The nodes call a link broken only if a third node hears both
 * ends. A response to the status request also proves that an unheard node is running, unless it has only just started,
 * which the `earlier` sample rules out.
 */
export function brokenPairs(statuses: Statuses, earlier: Statuses = statuses): readonly BrokenPair[] {
  const confirmed = Array.from(statuses.values()).flatMap((status) => status?.brokenLinks ?? []);
  const before = unheardLinks(earlier);
  const lasting = unheardLinks(statuses).filter(({ from, to }) =>
    before.some((old) => old.from === from && old.to === to),
  );
  const pairs = new Map<string, BrokenPair>();
  for (const link of [...confirmed, ...lasting]) {
    const nodes = [Math.min(link.from, link.to), Math.max(link.from, link.to)] as const;
    const links = pairs.get(nodes.join())?.links ?? [];
    pairs.set(nodes.join(), { nodes, links: [...links, link] });
  }
  return Array.from(pairs.values());
}

export interface BrokenPair {
  /** In ascending order. */
  readonly nodes: readonly [NodeId, NodeId];
  /** Several nodes may have reported the same link. */
  readonly links: readonly BrokenLink[];
}

function unheardLinks(statuses: Statuses): readonly BrokenLink[] {
  return Array.from(statuses).flatMap(([to, status]) =>
    (status?.unheard ?? []).filter((from) => statuses.get(from) !== undefined).map((from) => ({ from, to })),
  );
}

export function brokenPairText({ nodes: [first, second] }: BrokenPair): string {
  return `the link between nodes ${first} and ${second} is broken`;
}

/** Returns nodes that all reach each other, by omitting one end of each broken link. A larger set may exist. */
export function fullyConnected(nodes: readonly NodeId[], pairs: readonly BrokenPair[]): readonly NodeId[] {
  const kept = new Set(nodes);
  const brokenAt = (node: NodeId): number => pairs.filter((pair) => pair.nodes.includes(node)).length;
  for (const pair of pairs) {
    const [first, second] = pair.nodes;
    if (kept.has(first) && kept.has(second)) kept.delete(brokenAt(first) > brokenAt(second) ? first : second);
  }
  return Array.from(kept);
}
