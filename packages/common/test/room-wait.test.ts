import { describe, expect, it } from "vitest";
import { type Clock, RingtideError, RoomWait } from "../src/index.ts";

/** Timers fire immediately. `pausesMs` records their delays. */
function quickClock(pausesMs: number[]): Clock {
  return {
    monotonicMs: () => 0,
    wallMs: () => 0,
    endOfTurn: queueMicrotask,
    nextTurn: (callback) => queueMicrotask(callback),
    shouldYield: () => false,
    setTimer: (delayMs, callback) => {
      let isCancelled = false;
      pausesMs.push(delayMs);
      queueMicrotask(() => {
        if (!isCancelled) callback();
      });
      const cancel = () => {
        isCancelled = true;
      };
      return { cancel };
    },
  };
}

function waitFor(failures: readonly Error[]) {
  const pausesMs: number[] = [];
  const told: string[] = [];
  const room = new RoomWait({
    clock: quickClock(pausesMs),
    firstPauseMs: 200,
    longestPauseMs: 1000,
    onFull: ({ message }) => told.push(message),
  });
  const left = [...failures];
  const seenFull: boolean[] = [];
  const work = async () => {
    seenFull.push(room.isFull);
    const failure = left.shift();
    if (failure !== undefined) throw failure;
    return "done";
  };
  return { room, work, pausesMs, told, seenFull };
}

const full = new RingtideError("DISK_FULL", "no room");

describe("waiting for space on a full disk", () => {
  it("retries with increasing pauses, and reports the full disk once", async () => {
    const { room, work, pausesMs, told, seenFull } = waitFor(Array(5).fill(full));
    expect(await Promise.all([room.repeat(work), room.repeat(async () => "other work")])).toEqual([
      "done",
      "other work",
    ]);
    expect(pausesMs).toEqual([200, 400, 800, 1000, 1000]);
    expect(told).toEqual(["no room"]);
    expect(seenFull).toEqual([false, true, true, true, true, true]);
    expect(room.isFull).toBe(false);
  });

  it("ends with any other error of the work", async () => {
    const { room, work } = waitFor([full, new RingtideError("DISK_IO", "broken")]);
    await expect(room.repeat(work)).rejects.toMatchObject({ code: "DISK_IO" });
    expect(room.isFull).toBe(false);
  });

  it("ends with the reason of its signal, but only if the disk is full", async () => {
    const signal = AbortSignal.abort(new Error("enough"));
    const { room, work } = waitFor([full]);
    await expect(room.repeat(work, signal)).rejects.toThrow("enough");
    expect(await room.repeat(work, signal)).toBe("done");
    expect(room.isFull).toBe(false);
  });
});
