import { dataGroup, type NodeId } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import type { Configuration } from "@ringtide/raft";
import { expect, it } from "vitest";
import { ConsensusChecks } from "../src/sim/checks/consensus-checks.ts";
import { EntryCheck } from "../src/sim/checks/entry-check.ts";
import { LogImage } from "../src/sim/checks/log-image.ts";
import type { CheckedStatus } from "../src/sim/checks/replica-view.ts";

const GROUP = dataGroup(1, 0);
const SEGMENT = "segment-1.log";
const FOUNDERS: Configuration = { voters: [1, 2, 3], votersOutgoing: [], learners: [] };
const CHANGED: Configuration = { voters: [1, 4, 5], votersOutgoing: [1, 2, 3], learners: [] };
const NOTHING_IGNORED = {
  ...{ wrongGroup: 0, wrongReceiver: 0, unknownSender: 0 },
  ...{ malformed: 0, contradictions: 0, overloaded: 0 },
};

/** The status of node 1 as leader at the start of term 1. */
const begun: CheckedStatus = {
  ...{ role: "leader", term: 1, vote: 1, mayVote: true, quiet: false, leaseUntilMs: 0, unappliedBytes: 0 },
  ...{ commit: 0, applied: 0, firstIndex: 1, lastIndex: 0, durableIndex: 0 },
  ...{ configuration: FOUNDERS, configurationIndex: 0, ignored: NOTHING_IGNORED },
};

/** Creates the logs of five nodes, and the checks on node 1's status. */
function checked() {
  const entries = new EntryCheck();
  const images = new Map([1, 2, 3, 4, 5].map((id) => [id, new LogImage(id, entries)]));
  const checks = new ConsensusChecks(images, () => undefined);
  const observe = (status: CheckedStatus) =>
    checks.observe({
      ...{
        node: 1,
        group: GROUP,
        incarnation: 1,
        checkpointIndex: 0,
        clock: systemClock,
        hasRotted: false,
        hasDiffered: false,
        status,
      },
    });
  return { images, observe, checks };
}

/**
 * In a single event, the leader (node 1) commits entry 1 and begins a membership change with entry 2. Its own disk has
 * neither entry; the disks of `holders` have entry 1.
 */
function commitBeforeChange(holders: readonly NodeId[]): ConsensusChecks {
  const { images, observe, checks } = checked();
  for (const image of images.values()) {
    image.hardState(SEGMENT, GROUP, { term: 1, vote: 1 });
    image.beginSync(SEGMENT)();
  }
  observe(begun);
  for (const id of holders) {
    const image = images.get(id) as LogImage;
    image.entry(GROUP, { index: 1, term: 1, crc: 7, configuration: undefined, path: SEGMENT, position: 0, length: 9 });
    image.beginSync(SEGMENT)();
  }
  observe({ ...begun, commit: 1, lastIndex: 2, configuration: CHANGED, configurationIndex: 2 });
  return checks;
}

it("an entry may have been committed by the configuration before a later membership change", () => {
  expect(() => commitBeforeChange([2, 3])).not.toThrow();
});

it("an entry that no quorum has is not committed, whichever members count", () => {
  expect(() => commitBeforeChange([2])).toThrow("commits 1");
  expect(() => commitBeforeChange([4, 5])).toThrow("commits 1");
});

it("a forced quorum may discard a committed entry only if no survivor knew of the commit", () => {
  expect(commitBeforeChange([2, 3]).forced(2, GROUP, [1, 3])).toBe(1);
  expect(commitBeforeChange([2, 3]).forced(4, GROUP, [1, 2, 3])).toBe(0);
  expect(() => commitBeforeChange([2, 3]).forced(4, GROUP, [2, 3])).toThrow(
    "without entry 1, which node 1 has committed",
  );
});

it("a vote counts when the voter has only a later term on its disk, but not when it has nothing or another vote", () => {
  const lead = (voter: { readonly term: number; readonly vote: NodeId } | undefined) => {
    const { images, observe } = checked();
    for (const [id, state] of [[1, { term: 1, vote: 1 }] as const, [2, voter] as const]) {
      if (state !== undefined) images.get(id)?.hardState(SEGMENT, GROUP, state);
      images.get(id)?.beginSync(SEGMENT)();
    }
    observe(begun);
  };
  expect(() => lead({ term: 2, vote: 2 })).not.toThrow();
  expect(() => lead({ term: 1, vote: 2 })).toThrow("by votes of 1 of 1,2,3");
  expect(() => lead(undefined)).toThrow("by votes of 1 of 1,2,3");
});
