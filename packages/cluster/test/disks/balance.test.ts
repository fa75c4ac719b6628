import { SeededRandom } from "@ringtide/testkit";
import { SEED } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { nextMove, roomiest } from "../../src/disks/balance.ts";

const RULES = { lowWaterBytes: 100, growthBytes: 10, onlyRelief: false };

interface Disk {
  readonly totalBytes: number;
  readonly sizes: readonly number[];
}

/** Makes moves until none is due. Returns the replicas per disk. Fails if a placement occurs twice. */
function balanced(disks: readonly Disk[], rules = RULES): number[] {
  const replicas = disks.flatMap(({ sizes }, on) => sizes.map((bytes) => ({ on, bytes, mayMove: true })));
  const all = replicas.map((replica, group) => ({ ...replica, group }));
  const seen = new Set<string>();
  for (;;) {
    const placement = all.map(({ on }) => on).join();
    expect(seen.has(placement), `replicas go in circles on ${JSON.stringify(disks)}`).toBe(false);
    seen.add(placement);
    const loads = disks.map(({ totalBytes }, i) => {
      const held = all.filter(({ on }) => on === i);
      const freeBytes = Math.max(0, totalBytes - held.reduce((sum, { bytes }) => sum + bytes, 0));
      return { directory: String(i), freeBytes, isLow: freeBytes < rules.lowWaterBytes, replicas: held };
    });
    const move = nextMove(loads, rules);
    const moved = move && all[move.group];
    if (move === undefined || moved === undefined) return loads.map((load) => load.replicas.length);
    moved.on = Number(move.to);
    expect((loads[moved.on]?.freeBytes ?? 0) - moved.bytes).toBeGreaterThan(rules.lowWaterBytes);
  }
}

const disk = (totalBytes: number, replicas: number): Disk => ({ totalBytes, sizes: Array(replicas).fill(500) });

it("fills a new disk according to its size", () => {
  expect(balanced([disk(10_000, 6), disk(10_000, 6), disk(10_000, 0)])).toEqual([4, 5, 3]);
  expect(balanced([disk(10_000, 8), disk(30_000, 0)])).toEqual([2, 6]);
});

it("leaves disks alone that are as even as a move could make them", () => {
  expect(balanced([disk(10_000, 2), disk(10_000, 1)])).toEqual([2, 1]);
});

it("relieves a low disk even while balancing is paused, if another disk has room", () => {
  const paused = { ...RULES, onlyRelief: true };
  expect(balanced([disk(2050, 4), disk(10_000, 0)], paused)).toEqual([3, 1]);
  expect(balanced([disk(2050, 4), disk(600, 0)], paused)).toEqual([4, 0]);
});

it("retries a move that failed only if no other replica can leave the disk", () => {
  const chosen = (groups: readonly number[], failed: number) => {
    const replicas = groups.map((group) => ({ group, bytes: 500, mayMove: true }));
    const low = { directory: "low", freeBytes: 0, isLow: true, replicas };
    return nextMove([low, { directory: "new", freeBytes: 10_000, isLow: false, replicas: [] }], { ...RULES, failed });
  };
  expect([chosen([1, 2], 1), chosen([1, 2], 2), chosen([1], 1)].map((move) => move?.group)).toEqual([2, 1, 1]);
});

it(`never returns to an earlier placement, and never makes a disk low (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  for (let run = 0; run < 300; run++) {
    const disks = Array.from({ length: 2 + random.below(4) }, () => {
      const sizes = Array.from({ length: random.below(8) }, () => random.below(1000));
      return {
        sizes,
        totalBytes: sizes.reduce((sum, bytes) => sum + bytes, 0) + random.below(random.pick([200, 9000])),
      };
    });
    balanced(disks);
  }
});

it("gives a new replica the disk with the most room per replica", () => {
  const crowded = { roomBytes: 900, replicas: 3 };
  const empty = { roomBytes: 400, replicas: 0 };
  expect(roomiest([crowded, empty, { roomBytes: -5, replicas: 0 }])).toBe(empty);
});
