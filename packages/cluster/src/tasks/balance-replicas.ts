/* Evens out the bytes per weight of the nodes, without making the spread of any group worse. */

import {
  crowding,
  type LayoutGroup,
  type LayoutNode,
  loadOf,
  needsCopy,
  type ReplicaLayout,
} from "./replica-layout.ts";

/** The source's load before a move must exceed the target's load after it by this share. */
const MIN_GAIN = 0.1;

/**
 * Plans one round of moves, and returns false if there are none. Within a round, a node either gives or receives. Each
 * move is therefore worthwhile whichever of the others have been carried out, and no order of execution can cycle.
 */
export function balanceRound(layout: ReplicaLayout): boolean {
  const sources = new Set(layout.nodes);
  const targets = new Set(layout.nodes.filter(({ given }) => given.isOpen && given.isLoadUnknown !== true));
  const byLoad = [...layout.nodes];
  const moveOne = (): boolean => {
    byLoad.sort((a, b) => loadOf(a) - loadOf(b) || a.id - b.id);
    const fullestFirst = byLoad.filter((node) => sources.has(node)).reverse();
    for (const to of byLoad.filter((node) => targets.has(node))) {
      for (const from of fullestFirst) {
        if (loadOf(from) <= loadOf(to)) break;
        const group = bestGroup(layout, from, to);
        if (group === undefined) continue;
        layout.move(group, from, to);
        sources.delete(to);
        targets.delete(from);
        return true;
      }
      // Searching for this node again after every move would take cubic time.
      targets.delete(to);
    }
    return false;
  };
  let hasMoved = false;
  while (moveOne()) hasMoved = true;
  return hasMoved;
}

/** Prefers a replica that has to be copied anyway, then the one that evens out the two nodes best, then the smallest. */
function bestGroup(layout: ReplicaLayout, from: LayoutNode, to: LayoutNode): LayoutGroup | undefined {
  const higherLoad = ({ loadBytes }: LayoutGroup): number => Math.max(loadOf(from, -loadBytes), loadOf(to, loadBytes));
  const compare = (a: LayoutGroup, b: LayoutGroup): number =>
    Number(needsCopy(b, from)) - Number(needsCopy(a, from)) ||
    higherLoad(a) - higherLoad(b) ||
    a.given.sizeBytes - b.given.sizeBytes ||
    a.given.group - b.given.group;
  let best: LayoutGroup | undefined;
  for (const group of from.groups) {
    if (!isWorthwhile(layout, group, from, to) || crowding(group, to, from) > crowding(group, from)) continue;
    // The group's other changes would have to wait for this node.
    if (to.given.isUnreliable === true && group.members.some((node) => needsCopy(group, node))) continue;
    if (layout.mayMove(group, from, to) && (best === undefined || compare(group, best) < 0)) best = group;
  }
  return best;
}

function isWorthwhile(layout: ReplicaLayout, group: LayoutGroup, from: LayoutNode, to: LayoutNode): boolean {
  // Even all groups this small together are less than the minimum gain.
  if (group.loadBytes * from.groups.size <= MIN_GAIN * from.loadBytes) return false;
  // Assumed sizes do not fluctuate, so young groups need almost no margin, and are spread evenly.
  const marginBytes = MIN_GAIN * (group.loadBytes + (layout.areSizesAssumed ? 0 : to.loadBytes));
  return loadOf(to, group.loadBytes + marginBytes) < loadOf(from);
}
