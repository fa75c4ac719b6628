import { expect, it } from "vitest";
import { BodyBudget } from "../src/body-budget.ts";

const MIB = 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;
const requestOf = (user = "ann"): { readonly user: string } => ({ user });

it.each([8, 16, 128])("large streamed bodies leave room for statements and small writes in %i MiB", (limitMib) => {
  const budget = new BodyBudget(limitMib * MIB);
  for (let body = 0; body < 40; body++) {
    const request = requestOf();
    for (let held = 0; held < 4 * MIB && budget.takeStreamed(request, CHUNK_BYTES, held); ) held += CHUNK_BYTES;
  }
  expect(budget.takeStreamed(requestOf(), CHUNK_BYTES, 4 * MIB)).toBe(false);
  expect(budget.usedBytes).toBeLessThanOrEqual((0.75 * limitMib + 8) * MIB);
  expect(budget.takeStreamed(requestOf(), 30, 0)).toBe(true);
  expect(() => budget.take(requestOf(), MIB, 0)).not.toThrow();
});

it("passes an exemption on only when all bytes above the share are returned", () => {
  const budget = new BodyBudget(8 * MIB);
  const slow = requestOf();
  for (const request of [requestOf(), slow, requestOf()]) expect(budget.takeStreamed(request, 4 * MIB, 0)).toBe(true);
  budget.give(slow, 3 * MIB);
  expect(budget.takeStreamed(requestOf(), MIB, 0)).toBe(false);
  budget.give(slow, MIB);
  expect(budget.takeStreamed(requestOf(), MIB, 0)).toBe(true);
});

it("lets bodies finish before it starts more of them", () => {
  const budget = new BodyBudget(128 * MIB);
  const bodyBytes = 12 * CHUNK_BYTES;
  const bodies: { user: string; held: number }[] = [];
  for (let turn = 0; turn < 600; turn++) {
    bodies.push({ user: "ann", held: 0 });
    for (const body of bodies)
      if (body.held < bodyBytes && budget.takeStreamed(body, CHUNK_BYTES, body.held, bodyBytes))
        body.held += CHUNK_BYTES;
  }
  expect(bodies.filter(({ held }) => held > 0 && held < bodyBytes).length).toBe(0);
});

it.each([
  ["small", CHUNK_BYTES],
  ["large", 4 * MIB],
])("a user whose %s streamed bodies fill the memory yields to another", (_, bodyBytes) => {
  const budget = new BodyBudget(128 * MIB);
  const fill = (user: string): readonly { readonly user: string }[] => {
    const requests = Array.from({ length: 3000 }, () => requestOf(user));
    return requests.filter((request) => budget.takeStreamed(request, bodyBytes, 0, bodyBytes));
  };
  const ofAnn = fill("ann");
  const ofBob = fill("bob");
  expect(ofBob.length * bodyBytes).toBeGreaterThanOrEqual(12 * MIB);
  expect(budget.usedBytes).toBeLessThanOrEqual(128 * MIB);
  for (const request of ofAnn.slice(0, ofAnn.length / 4)) budget.give(request, bodyBytes);
  expect(fill("ann")).toEqual([]);
  expect(fill("bob").length * bodyBytes).toBeGreaterThanOrEqual(8 * MIB);
});

it("refuses only the user whose whole bodies fill the memory, up to a quarter above the limit", () => {
  const budget = new BodyBudget(8 * MIB);
  budget.take(requestOf("ann"), 20 * MIB, 0);
  expect(() => budget.take(requestOf("ann"), 1, 0)).toThrow("reached their limit");
  budget.take(requestOf("bob"), 2 * MIB, 0);
  expect(() => budget.take(requestOf("cat"), 1, 0)).toThrow("reached their limit");
});

it("has one more exemption for a user who has none, so that its partly read bodies can finish", () => {
  const budget = new BodyBudget(8 * MIB);
  const take = (user: string): boolean => budget.takeStreamed(requestOf(user), 4 * MIB, 0);
  expect(["ann", "ann", "ann", "ann", "bob", "bob", "cat"].map(take)).toEqual([
    true,
    true,
    true,
    false,
    true,
    false,
    false,
  ]);
});
