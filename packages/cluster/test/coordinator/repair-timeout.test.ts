import { Deadline, RingtideError, sleep } from "@ringtide/common";
import { World } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { LeaderCall } from "../../src/coordinator/leader-call.ts";
import type { Leaders } from "../../src/coordinator/leaders.ts";

const GROUP = 16;
const ALL = [1, 2, 3];

/** A group whose replicas are all damaged until `wholeAtMs`. `wait` returns how long a read waited for a repair. */
function damagedUntil(wholeAtMs: number) {
  const world = new World(1);
  const { clock } = world.addMachine("node1").start();
  const leaders: Pick<Leaders, "membersOf" | "isAlive" | "isFit"> = {
    membersOf: () => ALL,
    isAlive: () => true,
    isFit: () => world.nowMs >= wholeAtMs,
  };
  const call = new LeaderCall(leaders as Leaders, clock, 2000);
  const damage = [new RingtideError("DISK_CORRUPT", "a checksum fails")];
  const wait = async (pauseMs = 0) => {
    await world.scheduler.runFor(sleep(clock, pauseMs), world.nowMs + pauseMs + 1);
    const beganMs = world.nowMs;
    const deadline = new Deadline(clock, 60_000);
    const found = call.fitMembers(GROUP, { damage, deadline, signal: new AbortController().signal });
    const fit = await world.scheduler.runFor(
      found.catch(() => []),
      beganMs + 60_000,
    );
    return { fit, seconds: Math.round((world.nowMs - beganMs) / 1000) };
  };
  return wait;
}

it("waits for the repair of new damage to all replicas, even on a busy machine", async () => {
  expect(await damagedUntil(15_000)()).toEqual({ fit: ALL, seconds: 15 });
});

it("delays reads only briefly when the damage persists", async () => {
  const wait = damagedUntil(Number.POSITIVE_INFINITY);
  expect(await wait()).toEqual({ fit: [], seconds: 20 });
  expect(await wait()).toEqual({ fit: [], seconds: 5 });
});

it("treats later damage as new, even if there was no read after the last repair", async () => {
  const wait = damagedUntil(Number.POSITIVE_INFINITY);
  await wait();
  expect(await wait(600_000)).toEqual({ fit: [], seconds: 20 });
});
