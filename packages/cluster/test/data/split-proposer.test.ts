import { dataGroup, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { SplitProposer } from "../../src/data/split-proposer.ts";

/** The leader of a group whose split is planned after two others. */
function make() {
  const now = { ms: 1000 };
  const metaState = { isPaused: false, before: 2 };
  const begun = { count: 0 };
  const configuration = { voters: [1], votersOutgoing: [], learners: [] };
  const parts = {
    raft: {
      group: dataGroup(3, 0),
      status: () => ({ leaderReady: true, configuration, configurationIndex: 1, commit: 1 }),
    },
    storage: () => ({ epoch: 0 }),
    files: {
      flushMemtable: () => {
        begun.count++;
        return new Promise(() => undefined);
      },
    },
    metaState: {
      encoderVersion: 1,
      epochOf: () => 0,
      partsOf: () => (metaState.isPaused ? undefined : []),
      splitsBefore: () => metaState.before,
    },
    clock: { ...systemClock, monotonicMs: () => now.ms },
    writeTimeoutMs: 1000,
    logger: nullLogger,
    metrics: createMetrics(),
  };
  const proposer = new SplitProposer(parts as unknown as ConstructorParameters<typeof SplitProposer>[0]);
  const tickAfter = (ms: number) => {
    now.ms += ms;
    proposer.tick();
    return begun.count;
  };
  return { metaState, tickAfter };
}

it("waits for the groups before it, but not forever", () => {
  const { metaState, tickAfter } = make();
  expect(tickAfter(0)).toBe(0);
  expect(tickAfter(9000)).toBe(0);
  metaState.before = 1;
  expect(tickAfter(1000)).toBe(0);
  expect(tickAfter(4999)).toBe(0);
  expect(tickAfter(1)).toBe(1);
});

it("begins when no group is before it", () => {
  const { metaState, tickAfter } = make();
  expect(tickAfter(0)).toBe(0);
  metaState.before = 0;
  expect(tickAfter(1)).toBe(1);
});

it("waits for the groups before it even after splits were paused", () => {
  const { metaState, tickAfter } = make();
  expect(tickAfter(0)).toBe(0);
  metaState.isPaused = true;
  expect(tickAfter(60_000)).toBe(0);
  metaState.isPaused = false;
  expect(tickAfter(200)).toBe(0);
  expect(tickAfter(10_000)).toBe(1);
});
