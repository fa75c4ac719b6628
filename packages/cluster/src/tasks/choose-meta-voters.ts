/* Chooses the nodes that vote in the meta group. The result is stable: choosing again from it changes nothing. */

import type { NodeId } from "@ringtide/common";
import { areSame, isInLeaderSite, type NodeRecord } from "../base/members.ts";
import { compareSpread, criticalSites, placeOf } from "../base/spread.ts";

export interface VoterFacts {
  /** The nodes that should be in the meta group, ordered by id. */
  readonly nodes: readonly NodeRecord[];
  readonly replicas: number;
  readonly leaderSites: readonly string[];
  readonly voters: readonly NodeId[];
  /** The nodes that do not respond at the moment. That alone costs no voter its vote. */
  readonly silent: readonly NodeId[];
  /** The node that leads or is asked to. It gets a vote, which costs nothing: every node is part of some best spread. */
  readonly leader?: NodeId | undefined;
}

const MIN_VOTERS = 3;
const PREFERRED_VOTERS = 5;

/**
 * Returns the voters, ordered by id. Dead and leaving voters, and silent learners, are left out, unless too few voters
 * would remain or a site would gain a majority.
 */
export function chooseMetaVoters(facts: VoterFacts): readonly NodeId[] {
  const voters = improveVoters(facts);
  // With the new voters, it may become safe to leave out a dead one. That should not take a second change.
  return areSame(voters, facts.voters) ? voters : improveVoters({ ...facts, voters });
}

function improveVoters(facts: VoterFacts): readonly NodeId[] {
  const { nodes, replicas, voters, silent } = facts;
  const candidates = nodes.filter((node) => voters.includes(node.id) || !isDeparting(node, facts));
  const healthy = candidates.filter(
    (node) => !isDeparting(node, facts) && (voters.includes(node.id) || !silent.includes(node.id)),
  );
  const ofAll = chooseAmong(candidates, facts);
  if (ofAll.every((node) => healthy.includes(node))) return idsOf(ofAll);

  const ofHealthy = chooseAmong(healthy, facts);
  // A site gains nothing if it already has a majority, or would get one anyway.
  const current = nodes.filter(({ id }) => voters.includes(id));
  const critical = [current, ofAll].flatMap((some) => criticalSites(some.map(placeOf)));
  const isSafe =
    ofHealthy.length >= Math.max(MIN_VOTERS, replicas) &&
    criticalSites(ofHealthy.map(placeOf)).every((site) => critical.includes(site));
  return idsOf(isSafe ? ofHealthy : ofAll);
}

function isDeparting({ id, isDead, isLeaving }: NodeRecord, { leader }: VoterFacts): boolean {
  return id !== leader && (isDead === true || isLeaving === true);
}

function idsOf(nodes: readonly NodeRecord[]): readonly NodeId[] {
  return nodes.map(({ id }) => id).sort((a, b) => a - b);
}

/** Prefers an odd number, because one more voter would enlarge the majority without tolerating another failure. */
function chooseAmong(nodes: readonly NodeRecord[], facts: VoterFacts): readonly NodeRecord[] {
  const { replicas } = facts;
  const ranked = nodes.toSorted((a, b) => comparePreference(a, b, facts));
  if (replicas > MIN_VOTERS) return bestSpread(ranked, replicas % 2 === 0 ? replicas + 1 : replicas);
  const five = bestSpread(ranked, PREFERRED_VOTERS);
  const three = five.slice(0, MIN_VOTERS);
  if (five.length < PREFERRED_VOTERS) return three;
  // With sites of 3 + 1 + 1 nodes, only three voters survive the loss of the first.
  return survivesAnySite(three) && !survivesAnySite(five) ? three : five;
}

function survivesAnySite(voters: readonly NodeRecord[]): boolean {
  return criticalSites(voters.map(placeOf)).length === 0;
}

/** Decides between nodes that spread the voters equally well. Negative if `a` is preferred. */
function comparePreference(a: NodeRecord, b: NodeRecord, facts: VoterFacts): number {
  const { leader, leaderSites, voters, silent } = facts;
  const prefer = (has: (node: NodeRecord) => boolean): number => Number(has(b)) - Number(has(a));
  return (
    prefer(({ id }) => id === leader) ||
    prefer((node) => !isDeparting(node, facts)) ||
    prefer((node) => isInLeaderSite(node, leaderSites)) ||
    prefer(({ id }) => voters.includes(id)) ||
    prefer(({ id }) => !silent.includes(id))
  );
}

/** Picks up to `count` nodes, and the earlier one in a tie. Each prefix of the result is a best choice of its size. */
function bestSpread(ranked: readonly NodeRecord[], count: number): readonly NodeRecord[] {
  const chosen: NodeRecord[] = [];
  const placesWith = (node: NodeRecord): readonly string[] => [...chosen, node].map(placeOf);
  while (chosen.length < Math.min(count, ranked.length)) {
    const others = ranked.filter((node) => !chosen.includes(node));
    chosen.push(others.reduce((best, node) => (compareSpread(placesWith(node), placesWith(best)) < 0 ? node : best)));
  }
  return chosen;
}
