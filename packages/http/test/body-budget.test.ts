import { expect, it } from "vitest";
import { BodyBudget } from "../src/body-budget.ts";

const MIB = 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;

it.each([8, 16, 128])("large streamed bodies leave room for statements and small writes in %i MiB", (limitMib) => {
  const budget = new BodyBudget(limitMib * MIB);
  for (let body = 0; body < 40; body++) {
    const request = {};
    for (let held = 0; held < 4 * MIB && budget.takeStreamed(request, CHUNK_BYTES, held); ) held += CHUNK_BYTES;
  }
  expect(budget.takeStreamed({}, CHUNK_BYTES, 4 * MIB)).toBe(false);
  expect(budget.usedBytes).toBeLessThanOrEqual((0.75 * limitMib + 8) * MIB);
  expect(budget.takeStreamed({}, 30, 0)).toBe(true);
  expect(() => budget.take(MIB, 0)).not.toThrow();
});

it("passes an exemption on only when all bytes above the share are returned", () => {
  const budget = new BodyBudget(8 * MIB);
  const slow = {};
  for (const request of [{}, slow, {}]) expect(budget.takeStreamed(request, 4 * MIB, 0)).toBe(true);
  budget.give(slow, 3 * MIB);
  expect(budget.takeStreamed({}, MIB, 0)).toBe(false);
  budget.give(slow, MIB);
  expect(budget.takeStreamed({}, MIB, 0)).toBe(true);
});

it("lets bodies finish before it starts more of them", () => {
  const budget = new BodyBudget(128 * MIB);
  const bodyBytes = 12 * CHUNK_BYTES;
  const bodies: { held: number }[] = [];
  for (let turn = 0; turn < 600; turn++) {
    bodies.push({ held: 0 });
    for (const body of bodies)
      if (body.held < bodyBytes && budget.takeStreamed(body, CHUNK_BYTES, body.held, bodyBytes))
        body.held += CHUNK_BYTES;
  }
  expect(bodies.filter(({ held }) => held > 0 && held < bodyBytes).length).toBe(0);
});
