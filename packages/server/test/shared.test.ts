import { expect, it } from "vitest";
import { Shared } from "../src/shared.ts";

it("loads once for all callers, until the result is too old", async () => {
  let [nowMs, loads] = [0, 0];
  const shared = new Shared({ monotonicMs: () => nowMs }, 1000, async () => {
    if (++loads === 2) throw new Error("failed");
    return loads;
  });
  const first = shared.get();
  nowMs = 999;
  expect([await first, await shared.get()]).toEqual([1, 1]);
  nowMs = 1000;
  await expect(shared.get()).rejects.toThrow("failed");
  await expect(shared.get()).rejects.toThrow("failed");
  nowMs = 2000;
  const slow = shared.get();
  nowMs = 9000;
  expect(shared.get(), "while it is still loading").toBe(slow);
  expect(await slow).toBe(3);
});
