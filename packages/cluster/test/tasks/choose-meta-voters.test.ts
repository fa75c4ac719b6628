import type { NodeRecord } from "@ringtide/cluster";
import { amount } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { expect, it } from "vitest";
import { compareSpread } from "../../src/base/spread.ts";
import { chooseMetaVoters, type VoterFacts } from "../../src/tasks/choose-meta-voters.ts";

const RUNS = { numRuns: amount(200, 10_000) };

function nodeAt(location: string, position: number): NodeRecord {
  const id = position + 1;
  return { id, uuid: `u${id}`, location, addresses: { host: `n${id}`, metaPort: 1, dataPort: 2, clientPort: 3 } };
}

type Changes = Partial<VoterFacts> & { readonly dead?: readonly number[]; readonly leaving?: readonly number[] };

function choose(locations: Iterable<string>, { dead = [], leaving = [], ...facts }: Changes): readonly number[] {
  const nodes = Array.from(locations, nodeAt).map((node) => ({
    ...node,
    ...(dead.includes(node.id) && { isDead: true as const }),
    ...(leaving.includes(node.id) && { isLeaving: true as const }),
  }));
  return chooseMetaVoters({ nodes, replicas: 3, leaderSites: [], voters: [1], silent: [], ...facts });
}

/** Each letter is a node in the site of that name. */
it.each<[string, string, Changes, readonly number[]]>([
  ["two nodes both vote", "aa", { replicas: 1 }, [1, 2]],
  ["four nodes have three voters", "aaaa", { voters: [2, 3, 4] }, [2, 3, 4]],
  ["five voters are spread", "aaabbc", {}, [1, 2, 4, 5, 6]],
  ["three voters survive a site where five do not", "aaabc", {}, [1, 4, 5]],
  ["a higher replication factor needs more", "aaaaaaaa", { replicas: 6 }, [1, 2, 3, 4, 5, 6, 7]],
  ["a leader site gets a voter", "abcd", { voters: [1, 2, 3], leaderSites: ["d"] }, [1, 2, 4]],
  ["a silent voter stays", "aaaa", { voters: [1, 2, 3], silent: [2] }, [1, 2, 3]],
  ["a silent voter is the first to go", "aaaa", { voters: [1, 2, 3, 4], silent: [2] }, [1, 3, 4]],
  ["a silent learner is not promoted", "aaaaa", { voters: [1, 2, 3], silent: [5] }, [1, 2, 3]],
  ["a leaving voter is replaced", "aaaa", { voters: [1, 2, 3], leaving: [1] }, [2, 3, 4]],
  ["a dead voter is replaced in its site", "aaabbc", { voters: [1, 2, 4, 5, 6], dead: [1] }, [2, 3, 4, 5, 6]],
  ["five voters become three", "aaabbc", { voters: [1, 2, 4, 5, 6], dead: [4] }, [1, 5, 6]],
  ["a dead voter gives no site a majority", "aaabbc", { voters: [1, 2, 4, 5, 6], dead: [6] }, [1, 2, 4, 5, 6]],
  ["three voters do not become two", "aaa", { voters: [1, 2, 3], dead: [3] }, [1, 2, 3]],
])("%s", (_name, sites, changes, expected) => {
  expect(choose(sites, changes)).toEqual(expected);
});

const location = fc.tuple(fc.constantFrom(..."aaabbcd"), fc.nat(2)).map((parts) => parts.join("/"));
const clusters = fc.array(location, { minLength: 1, maxLength: 9 }).chain((locations) => {
  const ids = locations.map((_, position) => position + 1);
  const few = fc.subarray(ids, { maxLength: Math.min(2, ids.length) });
  return fc.record({
    locations: fc.constant(locations),
    plan: fc.record({
      replicas: fc.integer({ min: 1, max: ids.length }),
      voters: fc.subarray(ids, { minLength: 1 }),
      leaderSites: fc.subarray([..."abcd"]),
    }),
    faults: fc.record({ silent: few, dead: few, leaving: few, leader: fc.constantFrom(undefined, ...ids) }),
  });
});

it("the voters survive the loss of any one site if any choice of at least as many as the replicas does", () => {
  fc.assert(
    fc.property(clusters, ({ locations, plan }) => {
      const survives = (voters: readonly number[]) =>
        [..."abcd"].every((site) => voters.filter((id) => locations[id - 1]?.[0] !== site).length * 2 > voters.length);
      let choices: readonly (readonly number[])[] = [[]];
      for (let id = 1; id <= locations.length; id++) choices = choices.flatMap((choice) => [choice, [...choice, id]]);
      const isPossible = choices.some((choice) => choice.length >= plan.replicas && survives(choice));
      expect(survives(choose(locations, plan))).toBe(isPossible);
    }),
    RUNS,
  );
});

it("any node can lead without making the spread worse", () => {
  fc.assert(
    fc.property(clusters, fc.nat(), ({ locations, plan }, pick) => {
      const leader = 1 + (pick % locations.length);
      const placesOf = (ids: readonly number[]) => ids.map((id) => locations[id - 1] as string);
      const best = choose(locations, plan);
      const voters = choose(locations, { ...plan, leader });
      expect(voters).toContain(leader);
      expect(voters).toHaveLength(best.length);
      expect(compareSpread(placesOf(voters), placesOf(best))).toBe(0);
    }),
    RUNS,
  );
});

it("an election changes no voter", () => {
  fc.assert(
    fc.property(clusters, ({ locations, plan }) => {
      const voters = choose(locations, plan);
      for (const leader of voters) expect(choose(locations, { ...plan, voters, leader })).toEqual(voters);
    }),
    RUNS,
  );
});

it("choosing again changes nothing", () => {
  fc.assert(
    fc.property(clusters, ({ locations, plan, faults }) => {
      fc.pre(!faults.silent.includes(faults.leader ?? 0));
      const voters = choose(locations, { ...plan, ...faults });
      // A choice that needs a silent learner does not take effect until that node responds.
      fc.pre(voters.every((id) => plan.voters.includes(id) || !faults.silent.includes(id)));
      expect(choose(locations, { ...plan, ...faults, voters })).toEqual(voters);
    }),
    RUNS,
  );
});
