import { type Kv, utf8Bytes } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { Store } from "../src/store/store.ts";

/** More than a function call can have arguments. */
const MANY = 200_000;

it("forgets any number of deletions at once, with a checkpoint and with a compaction", async () => {
  const removed: number[] = [];
  const kv: Kv = {
    get: async () => undefined,
    write: async (changes) => {
      removed.push(changes.filter(({ op }) => op === "delete").length);
    },
    entries: async function* () {},
    findDamage: async () => undefined,
    close: async () => undefined,
  };
  const store = new Store(kv, utf8Bytes("group/16/"), systemClock);
  const deletion = { index: 1, seriesIds: new Set([1]), from: 0n, to: 9n };
  const removedDeletions = Array.from({ length: MANY }, (_, deviceId) => ({ ...deletion, deviceId }));
  await store.write({
    checkpoint: { index: 2, nextDeviceId: 1, nextSeriesId: 1, encoderVersion: 2, stateDigest: "0" },
    groupState: new Uint8Array(0),
    devices: [],
    file: undefined,
    addedDeletions: [],
    removedDeletions,
    compactions: [],
    requests: Uint8Array.of(1),
    feeds: { feeds: new Map(), kept: [], forgotten: [] },
    origins: [],
  });
  const compaction = { index: 3, inputs: [], encoderVersion: 2 } as const;
  await store.writeCompaction({ compaction, removedFiles: [], file: undefined, removedDeletions });
  expect(removed).toEqual([MANY, MANY + 1]);
});
